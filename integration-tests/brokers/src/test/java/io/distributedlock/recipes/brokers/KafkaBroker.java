package io.distributedlock.recipes.brokers;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

import kafka.server.KafkaConfig;
import kafka.server.KafkaRaftServer;
import kafka.tools.StorageTool;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.utils.Time;
import org.apache.kafka.common.utils.Utils;

/**
 * Kafka, in the process of the test.
 */
final class KafkaBroker implements Broker {

	private final int port = Broker.freePort();

	private final KafkaRaftServer server;

	KafkaBroker(Path directory) throws IOException {
		String settings = Files.writeString(directory.resolve("server.properties"), """
				process.roles=broker,controller
				node.id=1
				listeners=PLAINTEXT://127.0.0.1:%1$d,CONTROLLER://127.0.0.1:%2$d
				controller.quorum.voters=1@127.0.0.1:%2$d
				controller.listener.names=CONTROLLER
				log.dirs=%3$s
				log.cleaner.dedupe.buffer.size=2097152
				offsets.topic.replication.factor=1
				offsets.topic.num.partitions=1
				transaction.state.log.replication.factor=1
				transaction.state.log.min.isr=1
				transaction.state.log.num.partitions=1
				group.initial.rebalance.delay.ms=0
				""".formatted(this.port, Broker.freePort(), directory.resolve("data"))).toString();
		StorageTool.execute(new String[] { "format", "-t", Uuid.randomUuid().toString(), "-c", settings }, System.out);
		this.server = new KafkaRaftServer(KafkaConfig.fromProps(Utils.loadProps(settings)), Time.SYSTEM);
		this.server.startup();
	}

	String address() {
		return "127.0.0.1:" + this.port;
	}

	@Override
	public String[] properties() {
		return new String[] { "spring.kafka.bootstrap-servers=" + address(),
				"spring.kafka.consumer.auto-offset-reset=earliest", "spring.cloud.stream.default-binder=kafka",
				"spring.kafka.producer.value-serializer=" + ByteArraySerializer.class.getName(),
				"spring.kafka.consumer.value-deserializer=" + ByteArrayDeserializer.class.getName() };
	}

	@Override
	public void stop() {
		this.server.shutdown();
		this.server.awaitShutdown();
	}

}
