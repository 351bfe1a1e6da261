package io.distributedlock.test;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

import org.springframework.boot.autoconfigure.ImportAutoConfiguration;

/**
 * Replaces the locks of a Spring test by locks in memory, which need no Redis, and adds a
 * {@link TestLocks} bean. Each test method begins without locks, and fails if it leaves
 * one held.
 *
 * <pre class="code">
 * &#064;SpringBootTest
 * &#064;AutoConfigureTestLocks
 * class OrderServiceTests {
 *
 *     &#064;Autowired
 *     private OrderService orders;
 *
 *     &#064;Test
 *     void refusesAnOrderThatIsBeingPaid(&#064;Autowired TestLocks locks) {
 *         locks.holdElsewhere("42");
 *         assertThatExceptionOfType(LockNotAcquiredException.class).isThrownBy(() -&gt; this.orders.pay("42"));
 *     }
 *
 * }</pre>
 * <p>
 * The annotation works for whole applications and for slices. Locks that the application
 * holds before the test begins stay held.
 * <p>
 * If a test declares {@code @TestExecutionListeners}, it needs
 * {@code mergeMode = MERGE_WITH_DEFAULTS}, or its locks and marks remain for the next
 * test.
 *
 * @since 0.1.0
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Documented
@Inherited
@ImportAutoConfiguration
public @interface AutoConfigureTestLocks {

}
