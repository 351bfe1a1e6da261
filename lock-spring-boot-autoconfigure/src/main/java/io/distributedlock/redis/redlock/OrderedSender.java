package io.distributedlock.redis.redlock;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;

import io.netty.util.concurrent.EventExecutor;

/**
 * Sends commands in the order of their calls, whichever threads make them. Lettuce's I/O
 * thread would send its own commands at once, while those of other threads wait in its
 * queue. A release could then overtake a request, whose vote would stay on the node.
 */
final class OrderedSender implements ScriptCall.Sender {

	private final EventExecutor ioThread;

	private final ScriptCall.Sender sender;

	/**
	 * Create an instance.
	 * @param ioThread the I/O thread of the connection
	 * @param sender decides whether a command is sent
	 */
	OrderedSender(EventExecutor ioThread, ScriptCall.Sender sender) {
		this.ioThread = ioThread;
		this.sender = sender;
	}

	@Override
	public <T> CompletionStage<T> send(Supplier<CompletionStage<T>> command) {
		if (!this.ioThread.inEventLoop()) {
			return this.sender.send(command);
		}
		return this.sender
			.send(() -> CompletableFuture.supplyAsync(command, this.ioThread).thenCompose(Function.identity()));
	}

}
