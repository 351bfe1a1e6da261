package io.distributedlock.redis.internal;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

import io.distributedlock.InternalApi;
import io.lettuce.core.event.Event;
import io.lettuce.core.event.EventBus;
import reactor.core.publisher.Flux;

/**
 * Event bus for the connections for locks. The way to subscribe to an event bus differs
 * between versions of Lettuce, the way to publish does not.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class ConnectionEvents implements EventBus {

	private final List<Consumer<Event>> listeners = new CopyOnWriteArrayList<>();

	ConnectionEvents() {
	}

	/**
	 * Add a listener.
	 * @param <E> the type of the events
	 * @param type the class of the events
	 * @param action receives these events, on the thread that publishes them; must not
	 * block
	 * @return removes the listener
	 */
	public <E extends Event> Runnable listen(Class<E> type, Consumer<E> action) {
		Consumer<Event> listener = (event) -> {
			if (type.isInstance(event)) {
				action.accept(type.cast(event));
			}
		};
		this.listeners.add(listener);
		return () -> this.listeners.remove(listener);
	}

	@Override
	public void publish(Event event) {
		this.listeners.forEach((listener) -> listener.accept(event));
	}

	/**
	 * Return no events. Lettuce requires this method before version 8, but never calls
	 * it.
	 */
	@Override
	@SuppressWarnings("deprecation")
	public Flux<Event> get() {
		return Flux.never();
	}

}
