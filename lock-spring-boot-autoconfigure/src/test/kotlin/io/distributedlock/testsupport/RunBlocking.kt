package io.distributedlock.testsupport

import kotlinx.coroutines.CoroutineScope
import kotlin.coroutines.Continuation
import kotlin.coroutines.CoroutineContext
import kotlin.coroutines.EmptyCoroutineContext

/**
 * The `runBlocking` for tests, which are compiled once and run with the coroutines of each Spring Boot. For the same
 * reason, they call `Job.cancel(null)` instead of `cancel()`.
 */
@Suppress("UNCHECKED_CAST")
fun <T> runBlocking(
	context: CoroutineContext = EmptyCoroutineContext,
	block: suspend CoroutineScope.() -> T,
): T = CoroutineBuilders.runBlocking(context, block as (CoroutineScope, Continuation<*>) -> Any?)
