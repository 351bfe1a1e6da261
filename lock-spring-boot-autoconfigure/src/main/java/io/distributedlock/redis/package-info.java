/**
 * Locks on one Redis: standalone, replicated, Sentinel or Cluster. {@code RedisLockStore}
 * has the operations, and Lua scripts make the decisions. Code that Redlock uses, too, is
 * in package {@code redis.internal}.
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
 * <li><b>Confirm.</b> If the primary has replicas, a grant waits for them, as told below.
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
 * and have the engine check all its leases.
 * <p>
 * <b>The primary</b> is found in one of three ways:
 * <ul>
 * <li>A {@code PrimaryWatch} polls a {@code PrimarySource}, which also decides between
 * servers that disagree: {@code Sentinels}, or {@code StaticNodes} for
 * {@code masterreplica.nodes}. Such a primary is <em>watched</em>. When it changes,
 * {@code RecentReleases} repeats the latest releases on its successor.
 * <li>In a Cluster, the {@code LockClusterClient} polls the nodes while there are signs
 * of trouble, at the {@code ClusterPace}.
 * <li>Behind one address, a new connection finds it. If the application reads from
 * replicas, that address may be one of them, so {@code PrimaryLookup} asks it.
 * </ul>
 * <p>
 * <b>Replicas confirm</b> a grant through the {@code ReplicationGuard}, which has a
 * {@code LockConnection} of its own because {@code WAIT} blocks. {@code WAIT} covers only
 * the writes of its connection, so {@code ConfirmingWrites} first renews the lock there.
 * A {@code ReplicaPolicy} says how many replicas are needed:
 * <ul>
 * <li>{@code ResponsiveReplicas} is the default. It waits once the
 * {@code ReplicationProbe} has found replicas, and leaves out those that use up the
 * {@code DelayBudget}, until {@code SlowReplicas} lets them return.
 * <li>{@code AllReplicas} serves {@code wait-for-replicas=true}, and leaves none out.
 * <li>{@code FixedReplicas} serves {@code min-replicas} alone.
 * </ul>
 * For the first two, a {@code ReplicaWatch} polls each {@code ReplicatedPrimary}, which
 * passes the replies to {@code INFO replication} to its {@code KnownReplicas}. If the
 * user may not call {@code INFO}, a {@code ReplicaCounter} counts them for the default
 * policy. A replica that has left still counts for a grace period, because it may have
 * been promoted, and with Sentinel until {@code Sentinels} rules that out.
 * <p>
 * <b>Threads.</b> Replies arrive on Lettuce's threads, which must not block. Connecting
 * does block, so a {@code LockConnection} starts a thread for each attempt.
 */
@NullMarked
package io.distributedlock.redis;

import org.jspecify.annotations.NullMarked;
