package io.distributedlock.interceptor.check;

/**
 * Regular expressions for the names of the annotations of listeners. Their libraries may
 * be missing.
 */
final class ListenerAnnotations {

	private static final String OF_BROKERS = "(Kafka|Rabbit|Amqp|Jms|Sqs|Pulsar|Redis)(Listener|Handler)";

	/**
	 * The annotations of methods whose normal return acknowledges a message.
	 * {@code @EventListener} is not among them, because it often skips on purpose, to run
	 * on one instance only.
	 */
	static final String ACKNOWLEDGING = ".*" + OF_BROKERS + "|.*(Stream|ApplicationModule)(Listener|Handler)"
			+ "|.*\\bServiceActivator";

	/**
	 * The annotations of listeners and MCP methods that a post-processor registers. Event
	 * listeners are not among them, because Spring looks up their bean by its name.
	 */
	static final String REGISTERED_BY_POST_PROCESSOR = ".*\\b" + OF_BROKERS + "|.*\\bMcp(Tool|Resource|Prompt|Complete)"
			+ "|org\\.springframework\\.integration\\.annotation\\."
			+ "(ServiceActivator|InboundChannelAdapter|Transformer|Filter|Router|Splitter|Aggregator)";

	private ListenerAnnotations() {
	}

}
