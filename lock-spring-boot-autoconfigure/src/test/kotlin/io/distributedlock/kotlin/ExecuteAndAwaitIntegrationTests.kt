package io.distributedlock.kotlin

import io.distributedlock.LockOperations
import io.distributedlock.LockSpec
import io.distributedlock.autoconfigure.DistributedLockAutoConfiguration
import io.distributedlock.testsupport.Patience.await
import io.distributedlock.testsupport.RedisServerProcess
import io.distributedlock.testsupport.RedisServerTest
import io.distributedlock.testsupport.SharedRedis
import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.launch
import kotlinx.coroutines.yield
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.springframework.boot.autoconfigure.AutoConfigurations
import org.springframework.boot.test.context.runner.ApplicationContextRunner
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory
import java.time.Duration
import java.util.concurrent.atomic.AtomicInteger
import java.util.function.Supplier
import kotlin.random.Random

/** Tests [executeAndAwait] on Redis. */
@RedisServerTest
@Timeout(120)
class ExecuteAndAwaitIntegrationTests {
	@field:SharedRedis
	private lateinit var redis: RedisServerProcess

	@Test
	fun cancellationsAtRandomMomentsLoseNoUpdateAndLeaveNoLock() {
		ApplicationContextRunner()
			.withConfiguration(AutoConfigurations.of(DistributedLockAutoConfiguration::class.java))
			.withBean(LettuceConnectionFactory::class.java, Supplier { LettuceConnectionFactory(redis.host(), redis.port()) })
			.run { depositAndCancel(it.getBean(LockOperations::class.java)) }
	}

	private fun depositAndCancel(locks: LockOperations) {
		val lock = LockSpec.of("wallet", 1).withWaitTime(Duration.ofMinutes(1))
		val deposits = AtomicInteger()
		var balance = 0

		suspend fun deposit() =
			locks.executeAndAwait(lock) {
				val read = balance
				yield()
				balance = read + 1
				deposits.incrementAndGet()
			}
		runBlocking(Dispatchers.Default) {
			repeat(4) { seed ->
				launch {
					val random = Random(seed)
					repeat(50) {
						val caller = launch { deposit() }
						repeat(random.nextInt(200)) { yield() }
						caller.cancelAndJoin()
						deposit()
					}
				}
			}
		}
		assertThat(balance).isEqualTo(deposits.get()).isGreaterThanOrEqualTo(200)
		await().until { !locks.inspect(lock).held() }
	}
}
