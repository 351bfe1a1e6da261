package io.distributedlock.testsupport;

import kotlin.coroutines.Continuation;
import kotlin.coroutines.CoroutineContext;
import kotlin.jvm.functions.Function2;
import kotlinx.coroutines.BuildersKt;
import kotlinx.coroutines.CoroutineScope;

/**
 * Reaches the {@code runBlocking} that all versions of the coroutines have. Since 1.11,
 * Kotlin code calls another one.
 */
final class CoroutineBuilders {

	private CoroutineBuilders() {
	}

	static <T> T runBlocking(CoroutineContext context, Function2<CoroutineScope, Continuation<? super T>, ?> block)
			throws InterruptedException {
		return BuildersKt.runBlocking(context, block);
	}

}
