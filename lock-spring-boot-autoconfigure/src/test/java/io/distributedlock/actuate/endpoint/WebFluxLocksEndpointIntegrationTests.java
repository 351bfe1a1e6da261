package io.distributedlock.actuate.endpoint;

import org.junit.jupiter.api.Tag;

import org.springframework.boot.WebApplicationType;

/**
 * The endpoint with WebFlux.
 */
@Tag("full")
class WebFluxLocksEndpointIntegrationTests extends AbstractLocksEndpointTests {

	WebFluxLocksEndpointIntegrationTests() {
		super(WebApplicationType.REACTIVE);
	}

}
