/**
 * Keeps Spring Kafka from skipping a record that only lacks a lock. {@code KafkaRetries}
 * gives each container an error handler, or with transactions an after-rollback
 * processor. These retry a missing lock themselves, and pass all other failures to the
 * one that Spring would have used, so that its attempts and its log stay as they are.
 */
@NullMarked
package io.distributedlock.kafka;

import org.jspecify.annotations.NullMarked;
