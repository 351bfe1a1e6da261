package io.distributedlock.actuate.endpoint;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;

import io.distributedlock.InternalApi;
import org.jspecify.annotations.Nullable;
import reactor.core.publisher.Mono;

import org.springframework.aop.framework.AopInfrastructureBean;
import org.springframework.boot.actuate.endpoint.EndpointId;
import org.springframework.boot.actuate.endpoint.web.PathMappedEndpoints;
import org.springframework.http.HttpStatus;
import org.springframework.http.MediaType;
import org.springframework.http.server.PathContainer;
import org.springframework.http.server.reactive.ServerHttpResponse;
import org.springframework.web.server.ServerWebExchange;
import org.springframework.web.server.WebFilter;
import org.springframework.web.server.WebFilterChain;
import org.springframework.web.util.pattern.PathPattern;
import org.springframework.web.util.pattern.PathPatternParser;

/**
 * Refuses a path below the {@link LocksEndpoint} that does not name a key exactly. With
 * WebFlux, the endpoint itself cannot see the raw path.
 *
 * @since 0.1.0
 * @hidden
 */
@InternalApi
public final class KeyPathWebFilter implements WebFilter, AopInfrastructureBean {

	private final List<PathPattern> routes;

	public KeyPathWebFilter(@Nullable PathMappedEndpoints endpoints) {
		String root = (endpoints != null) ? endpoints.getPath(EndpointId.of("locks")) : null;
		this.routes = Stream.concat(Stream.ofNullable(root), Stream.of("/cloudfoundryapplication/locks"))
			.map((path) -> PathPatternParser.defaultInstance.parse((path + "/**").replaceAll("/+", "/")))
			.toList();
	}

	@Override
	public Mono<Void> filter(ServerWebExchange exchange, WebFilterChain chain) {
		PathContainer path = exchange.getRequest().getPath().pathWithinApplication();
		if (!hasKey(path) || KeyPath.isExact(path)) {
			return chain.filter(exchange);
		}
		ServerHttpResponse response = exchange.getResponse();
		response.setStatusCode(HttpStatus.BAD_REQUEST);
		response.getHeaders().setContentType(MediaType.APPLICATION_JSON);
		byte[] body = ("{\"error\":\"" + KeyPath.REFUSAL + "\"}").getBytes(StandardCharsets.UTF_8);
		return response.writeWith(Mono.just(response.bufferFactory().wrap(body)));
	}

	private boolean hasKey(PathContainer path) {
		return this.routes.stream()
			.anyMatch((route) -> route.matches(path) && !route.extractPathWithinPattern(path).value().isEmpty());
	}

}
