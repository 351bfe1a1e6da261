package io.distributedlock.transaction

import io.distributedlock.testsupport.runBlocking
import kotlinx.coroutines.reactive.awaitSingle
import kotlinx.coroutines.reactive.publish
import kotlinx.coroutines.reactor.asCoroutineContext
import org.assertj.core.api.Assertions.assertThat
import org.junit.jupiter.api.Tag
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import org.junit.jupiter.params.ParameterizedTest
import org.junit.jupiter.params.provider.ValueSource
import reactor.core.publisher.Mono
import reactor.util.context.Context
import java.io.File
import java.net.URL
import java.net.URLClassLoader
import java.util.Collections
import java.util.Enumeration
import java.util.concurrent.Callable

/** Tests that [CoroutineContexts], which Kotlin loads in every application, suits other class paths. */
@Timeout(120)
@Tag("internals")
@Tag("full")
class CoroutineContextsTests {
	private val classPath = System.getProperty("java.class.path").split(File.pathSeparator)

	@Test
	fun contextIsPassedOnIfAShadedJarHasLostTheServiceOfKotlin() {
		val loader =
			object : URLClassLoader(urls(classPath), getPlatformClassLoader()) {
				override fun getResources(name: String): Enumeration<URL> {
					val all = super.getResources(name).toList()
					return Collections.enumeration(all.filterNot { "kotlinx-coroutines-reactor" in it.path })
				}
			}
		assertThat(run(ReadsContext::class.java, loader)).isEqualTo("acme")
	}

	@Test
	fun contextIsPassedOnWithoutTransactionSupport() {
		assertThat(run(ReadsContext::class.java, without("spring-tx"))).isEqualTo("acme")
	}

	@ParameterizedTest
	@ValueSource(strings = ["kotlinx-coroutines-reactor", "reactor-core|kotlinx-coroutines-reactor"])
	fun publisherIsAwaitedWithoutSupportForReactor(missing: String) {
		assertThat(run(AwaitsPublisher::class.java, without(missing))).isEqualTo("plain")
	}

	private fun without(jars: String): URLClassLoader {
		val rest = classPath.filterNot { Regex(jars).containsMatchIn(File(it).name) }
		assertThat(rest).hasSizeLessThan(classPath.size)
		return URLClassLoader(urls(rest), ClassLoader.getPlatformClassLoader())
	}

	private fun urls(paths: List<String>) = paths.map { File(it).toURI().toURL() }.toTypedArray()

	private fun run(
		program: Class<*>,
		loader: URLClassLoader,
	) = loader.use { (it.loadClass(program.name).getConstructor().newInstance() as Callable<*>).call() }

	class ReadsContext : Callable<String> {
		override fun call() =
			runBlocking(Context.of("tenant", "acme").asCoroutineContext()) {
				Mono.deferContextual { Mono.just(it.get<String>("tenant")) }.awaitSingle()
			}
	}

	class AwaitsPublisher : Callable<String> {
		override fun call() = runBlocking { publish { send("plain") }.awaitSingle() }
	}
}
