package io.distributedlock.recipes.brokers;

public record PaymentEvent(String id) {
}
