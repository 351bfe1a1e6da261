/**
 * Locks on one Redis: standalone, replicated, Sentinel or Cluster. {@code RedisLockStore}
 * has the operations, and Lua scripts make the decisions. Package {@code command} sends
 * them, {@code connection} finds the primary, and {@code replica} waits for its replicas.
 * Code that Redlock uses, too, is in package {@code internal}.
 * <p>
 * <b>An acquisition or release</b> takes these steps:
 * <ol>
 * <li><b>Queue.</b> The store gives a {@code LockCommand} to the {@code CommandBatcher},
 * whose {@code CommandQueue} decides which commands share a script call. Different locks
 * do so only once {@code ServerChecks} has found that all keys are on one server.
 * <li><b>Send.</b> The I/O thread of the connection calls one of the {@code LockScripts}.
 * A command is sent at most once. If its connection breaks before the reply, it fails,
 * and the engine decides whether to ask again.
 * <li><b>Read.</b> The reply becomes an {@code Attempt} or a {@code Released}. If the
 * lock is now reserved for a waiter, {@code TurnChecks} makes Redis move on should that
 * waiter not claim it.
 * <li><b>Confirm.</b> If the primary has replicas, the {@code ReplicationGuard} holds a
 * grant back until they have it.
 * </ol>
 * <p>
 * Of the other requests, only those that keep or renew a shared lock use that queue. The
 * rest bypass it: keeping an exclusive lock or renewing it in the {@code LeaseRenewer},
 * marks, transfers, inspections, forced releases, {@code RedisNotes} and
 * {@code RedisJobRecords}. In a Cluster, {@code ClusterSlots} splits a request about many
 * locks by slot, and {@code MovingSlot} takes over while a slot migrates.
 * <p>
 * <b>Connections.</b> At startup, {@code SessionWiring} creates a {@code RedisSession},
 * which owns all connections until the store stops. The {@code LockConnectionFactory}
 * makes them, with settings derived from the application's. The store's commands share
 * one {@code LockConnection}. The {@code HintSubscription} opens another when it is first
 * needed. Outside a Cluster, {@code HintCheck} verifies that it listens on the server
 * that has the locks.
 * <p>
 * Lettuce restores a connection that breaks or is closed: by {@code SilenceHandler} for
 * lack of a reply, or by {@code ReplyOrderGuard} after a failure inside Lettuce. The
 * {@code LockConnection} replaces one that leads to the wrong server: after
 * {@code READONLY}, a change of the primary, or {@code RedirectionLoops}. The callbacks
 * in {@code SessionWiring} then fail the calls under way, reopen the other connections,
 * and have the engine check all its leases. After a change of the primary,
 * {@code RecentReleases} repeats the latest releases on its successor.
 * <p>
 * <b>Threads.</b> Replies arrive on Lettuce's threads, which must not block. Connecting
 * does block, so a {@code LockConnection} starts a thread for each attempt.
 */
@NullMarked
package io.distributedlock.redis;

import org.jspecify.annotations.NullMarked;
