package io.distributedlock.autoconfigure;

import java.util.List;

import io.distributedlock.redis.RedisConnectionSettings;
import io.lettuce.core.ClientOptions;
import io.lettuce.core.SocketOptions;
import io.lettuce.core.SslOptions;
import io.lettuce.core.cluster.ClusterClientOptions;
import org.jspecify.annotations.Nullable;

import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.Cluster;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.MasterReplica;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.Node;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.Sentinel;
import org.springframework.boot.data.redis.autoconfigure.DataRedisConnectionDetails.Standalone;
import org.springframework.boot.data.redis.autoconfigure.DataRedisProperties;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientConfigurationBuilderCustomizer;
import org.springframework.boot.data.redis.autoconfigure.LettuceClientOptionsBuilderCustomizer;
import org.springframework.boot.ssl.SslBundle;
import org.springframework.boot.ssl.SslManagerBundle;
import org.springframework.core.env.Environment;
import org.springframework.data.redis.connection.RedisClusterConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration;
import org.springframework.data.redis.connection.RedisConfiguration.WithAuthentication;
import org.springframework.data.redis.connection.RedisNode;
import org.springframework.data.redis.connection.RedisPassword;
import org.springframework.data.redis.connection.RedisSentinelConfiguration;
import org.springframework.data.redis.connection.RedisStandaloneConfiguration;
import org.springframework.data.redis.connection.RedisStaticMasterReplicaConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration;
import org.springframework.data.redis.connection.lettuce.LettuceClientConfiguration.LettuceClientConfigurationBuilder;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.util.StringUtils;

/**
 * Settings to connect with Lettuce to the Redis that Spring Boot is configured for,
 * whichever client the application uses. They come from {@code spring.data.redis},
 * Testcontainers, Docker Compose or configuration beans of Spring Data.
 */
final class BootRedisConnection {

	/**
	 * The properties with the address of a single Redis. All others apply to any Redis.
	 */
	private static final List<String> ADDRESS = List.of("spring.data.redis.url", "spring.data.redis.host",
			"spring.data.redis.port");

	private static final RedisStandaloneConfiguration DEFAULT = new RedisStandaloneConfiguration();

	private final ListableBeanFactory beanFactory;

	BootRedisConnection(ListableBeanFactory beanFactory) {
		this.beanFactory = beanFactory;
	}

	/**
	 * Return the settings, or null if Spring Boot does not configure Redis.
	 */
	@Nullable RedisConnectionSettings settings() {
		DataRedisConnectionDetails details = details();
		if (details == null) {
			return null;
		}
		RedisConfiguration redis = redis(details);
		return new RedisConnectionSettings(redis, client(details, RedisConfiguration.isClusterConfiguration(redis)));
	}

	/**
	 * Return whether an address is configured. If not, Spring Boot uses the default.
	 */
	boolean isConfigured() {
		DataRedisConnectionDetails details = details();
		return details != null && (!areFromProperties(details) || bean(RedisStandaloneConfiguration.class) != null
				|| !(redis(details) instanceof RedisStandaloneConfiguration) || hasAddress());
	}

	/**
	 * Return whether Spring Boot made the connection details from the properties, even if
	 * none is set. Their type is not public.
	 */
	private static boolean areFromProperties(DataRedisConnectionDetails details) {
		return details.getClass().getPackageName().equals(DataRedisConnectionDetails.class.getPackageName());
	}

	private boolean hasAddress() {
		Binder binder = Binder.get(this.beanFactory.getBean(Environment.class));
		return ADDRESS.stream().anyMatch((property) -> binder.bind(property, String.class).isBound());
	}

	/**
	 * Return the configured master and replicas, or null if there are none. A connection
	 * factory does not reveal them.
	 * @param factory the connection factory
	 */
	@Nullable RedisConfiguration staticMasterAndReplicas(LettuceConnectionFactory factory) {
		DataRedisConnectionDetails details = details();
		boolean revealsNoAddress = factory.getClusterConfiguration() == null
				&& factory.getSentinelConfiguration() == null && factory.getSocketConfiguration() == null
				&& DEFAULT.equals(factory.getStandaloneConfiguration());
		return (revealsNoAddress && details != null
				&& redis(details) instanceof RedisStaticMasterReplicaConfiguration masterReplica) ? masterReplica
						: null;
	}

	private @Nullable DataRedisConnectionDetails details() {
		return this.beanFactory.getBeanProvider(DataRedisConnectionDetails.class).getIfAvailable();
	}

	private <T> @Nullable T bean(Class<T> type) {
		return this.beanFactory.getBeanProvider(type).getIfAvailable();
	}

	/**
	 * Return the address and credentials. Beans with a configuration of Spring Data come
	 * first, as they do in Spring Boot.
	 */
	private RedisConfiguration redis(DataRedisConnectionDetails details) {
		Sentinel sentinel = details.getSentinel();
		Cluster cluster = details.getCluster();
		MasterReplica masterReplica = details.getMasterReplica();
		RedisConfiguration bean = bean(RedisSentinelConfiguration.class);
		if (bean == null && sentinel != null) {
			return sentinel(details, sentinel);
		}
		bean = (bean != null) ? bean : bean(RedisClusterConfiguration.class);
		if (bean == null && cluster != null) {
			return cluster(details, cluster);
		}
		bean = (bean != null) ? bean : bean(RedisStaticMasterReplicaConfiguration.class);
		if (bean == null && masterReplica != null) {
			return masterReplica(details, masterReplica);
		}
		bean = (bean != null) ? bean : bean(RedisStandaloneConfiguration.class);
		return (bean != null) ? bean : standalone(details, details.getStandalone());
	}

	private static RedisConfiguration sentinel(DataRedisConnectionDetails details, Sentinel sentinel) {
		RedisSentinelConfiguration redis = new RedisSentinelConfiguration();
		redis.master(sentinel.getMaster());
		redis.setSentinels(nodes(sentinel.getNodes()));
		redis.setDatabase(sentinel.getDatabase());
		redis.setSentinelUsername(sentinel.getUsername());
		redis.setSentinelPassword(RedisPassword.of(sentinel.getPassword()));
		return withCredentials(redis, details);
	}

	private RedisConfiguration cluster(DataRedisConnectionDetails details, Cluster cluster) {
		RedisClusterConfiguration redis = new RedisClusterConfiguration();
		redis.setClusterNodes(nodes(cluster.getNodes()));
		DataRedisProperties.Cluster properties = properties().getCluster();
		if (properties != null && properties.getMaxRedirects() != null) {
			redis.setMaxRedirects(properties.getMaxRedirects());
		}
		return withCredentials(redis, details);
	}

	private static RedisConfiguration masterReplica(DataRedisConnectionDetails details, MasterReplica masterReplica) {
		List<Node> nodes = masterReplica.getNodes();
		RedisStaticMasterReplicaConfiguration redis = new RedisStaticMasterReplicaConfiguration(nodes.get(0).host(),
				nodes.get(0).port());
		nodes.stream().skip(1).forEach((node) -> redis.addNode(node.host(), node.port()));
		return withCredentials(redis, details);
	}

	private static RedisConfiguration standalone(DataRedisConnectionDetails details, @Nullable Standalone standalone) {
		RedisStandaloneConfiguration redis = new RedisStandaloneConfiguration();
		if (standalone != null) {
			redis.setHostName(standalone.getHost());
			redis.setPort(standalone.getPort());
			redis.setDatabase(standalone.getDatabase());
		}
		return withCredentials(redis, details);
	}

	private static List<RedisNode> nodes(List<Node> nodes) {
		return nodes.stream().map((node) -> new RedisNode(node.host(), node.port())).toList();
	}

	private static <T extends RedisConfiguration & WithAuthentication> T withCredentials(T redis,
			DataRedisConnectionDetails details) {
		redis.setUsername(details.getUsername());
		redis.setPassword(RedisPassword.of(details.getPassword()));
		return redis;
	}

	private DataRedisProperties properties() {
		return this.beanFactory.getBean(DataRedisProperties.class);
	}

	private LettuceClientConfiguration client(DataRedisConnectionDetails details, boolean cluster) {
		DataRedisProperties properties = properties();
		SslBundle sslBundle = details.getSslBundle();
		LettuceClientConfigurationBuilder builder = LettuceClientConfiguration.builder();
		if (sslBundle != null || StringUtils.startsWithIgnoreCase(properties.getUrl(), "rediss:")) {
			builder.useSsl();
		}
		if (properties.getTimeout() != null) {
			builder.commandTimeout(properties.getTimeout());
		}
		if (StringUtils.hasText(properties.getClientName())) {
			builder.clientName(properties.getClientName());
		}
		builder.clientOptions(options(properties, sslBundle, cluster));
		this.beanFactory.getBeanProvider(LettuceClientConfigurationBuilderCustomizer.class)
			.orderedStream()
			.forEach((customizer) -> customizer.customize(builder));
		return builder.build();
	}

	private ClientOptions options(DataRedisProperties properties, @Nullable SslBundle sslBundle, boolean cluster) {
		ClientOptions.Builder builder = cluster ? ClusterClientOptions.builder() : ClientOptions.builder();
		if (properties.getConnectTimeout() != null) {
			builder.socketOptions(SocketOptions.builder().connectTimeout(properties.getConnectTimeout()).build());
		}
		if (sslBundle != null) {
			builder.sslOptions(sslOptions(sslBundle));
		}
		this.beanFactory.getBeanProvider(LettuceClientOptionsBuilderCustomizer.class)
			.orderedStream()
			.forEach((customizer) -> customizer.customize(builder));
		return builder.build();
	}

	/**
	 * Convert an SSL bundle.
	 */
	static SslOptions sslOptions(SslBundle bundle) {
		SslManagerBundle managers = bundle.getManagers();
		SslOptions.Builder options = SslOptions.builder()
			.keyManager(managers.getKeyManagerFactory())
			.trustManager(managers.getTrustManagerFactory());
		String[] ciphers = bundle.getOptions().getCiphers();
		if (ciphers != null) {
			options.cipherSuites(ciphers);
		}
		String[] protocols = bundle.getOptions().getEnabledProtocols();
		if (protocols != null) {
			options.protocols(protocols);
		}
		return options.build();
	}

}
