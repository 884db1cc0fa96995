// Package membership implements the member side of Kafka's group protocols as
// pure state machines: [Machine] for the classic protocol, and
// [ConsumerMachine] for the consumer protocol (KIP-848). They use no
// goroutines, clock, I/O, locks or randomness. The consumer runs them over the
// network. Simulations and tests run them in virtual time.
//
// # Event loop
//
// The caller's event loop must:
//
//  1. Call [Machine.Step] with each input and the time, never concurrently.
//     Apply each output before the next step, even for simultaneous inputs.
//  2. Apply the fields of an [Output] in order. Each field documents its action
//     and the input that reports the result.
//  3. Use one coordinator connection per [Lane], and send its requests in
//     order. Report responses as [Replied]. Report a failed connection as
//     [Disconnected], which fails all requests on it.
//  4. Run callbacks one at a time on a separate goroutine, and keep stepping
//     meanwhile. Report each with [CallbackDone], even if it panics.
//  5. Call Step with a [Tick] input at the time given in [Output.Wake].
//  6. Stop when [Output.Ended] is set.
//
// # Guarantees
//
// Both machines guarantee the following:
//
//   - Callbacks are serial. The next one starts only after [CallbackDone].
//   - Each partition of an Assign appears in exactly one later Revoke or Lost,
//     even at shutdown. Those callbacks include no other partitions.
//   - No callback is empty or includes a partition that stays with the member.
//   - A Revoke and its commits finish before any join or heartbeat that no
//     longer claims its partitions.
//   - Lost is called when the group has, or may have, reassigned the
//     partitions. Later commits for them are rejected.
//   - A partition's committed offset never decreases while the member owns it,
//     unless a [Commit] rewinds it. The broker may still apply a commit from a
//     broken connection late. The machine corrects that within
//     [Config.Request].
//   - A leaving member calls Revoke instead of Lost as long as it is still in
//     the group. [Output.Ended] is set once its callbacks have returned. Apart
//     from callbacks, shutdown takes at most [Config.Leave].
//
// # Structure
//
// Both machines embed the member struct, which sequences callbacks and commits.
// The protocol decides only which partitions are assigned, and in which
// generation. A step expires overdue requests, applies the input, and calls the
// settle method. Input handlers mostly just update fields. The settle method
// derives the due callbacks and requests from those fields, so a retry needs no
// code of its own.
//
// # Terms
//
//   - A lane is one of the member's connections. [Any] is for coordinator
//     lookups. [Group] is for joins, syncs, heartbeats and describe requests.
//     [Offsets] is for commits and LeaveGroup.
//   - A rewind is a [Commit] that is stored even if it is lower than the stored
//     offset.
//   - A start offset is a Commit that records where a partition without an
//     offset begins.
//   - A renewal is a Commit that repeats a stored offset, so that the broker
//     does not expire it.
//   - A pending leave is a shutdown that begins with a hand-over, in which the
//     member stays in the group while its partitions move. m.pendingLeave holds
//     the shutdown during the hand-over, and m.leave holds it from state
//     Leaving on.
//
// # Partitions
//
// The assignment can change while a callback runs, so the member struct keeps
// several sets of partitions. A partition enters them in this order:
//
//	coming     a hand-over is expected; records are prefetched
//	assigned   the group has given it to this member
//	announced  Assign has begun; commits are accepted
//	started    Assign has returned; records are delivered
//
// During a hand-over, a partition that leaves m.assigned may stay in
// m.retained, and the member keeps processing it. A partition leaves m.started
// before its Revoke or Lost callback begins, and leaves m.announced when that
// callback returns. m.lost has the announced partitions that are due for Lost.
// So m.started and m.lost are disjoint subsets of m.announced. The name
// m.announced has nothing to do with the leader's announcement of a hand-over.
//
// Only the reconcile method starts callbacks. Set m.callbacks.unsettled after
// changing any set that the method reads.
//
// # Classic protocol
//
// A round is one JoinGroup and SyncGroup exchange. Only the leader passes
// through Assigning:
//
//	Discovering -> Revoking -> Joining -> [Assigning] -> Syncing -> Stable
//	                  ^-----------------------------------------------'
//
// The JoinGroup response sets m.round, which is copied to m.generation when the
// assignment arrives. m.generation is the generation in which the member
// commits. m.completing is true between the response and the assignment.
// Commits wait during that time, because the coordinator would reject them. A
// member that loses its coordinator keeps its partitions in state
// [Rediscovering]. See handover.go for moves and leaving.go for shutdown.
//
// # Consumer protocol
//
// There are no rounds. Heartbeat responses grant partitions. The member lists a
// partition as owned until it has revoked and committed it, and only then does
// the broker reassign it. See consumer_handover.go for moves. The code uses
// these terms:
//
//   - A member's target is the assignment that the broker is moving it to.
//   - m.granted has the partitions that the broker lets the member own now.
//   - m.unreleased has the partitions that the broker has taken back, but that
//     heartbeats still list as owned. The first heartbeat without them releases
//     them.
//   - During a hold, the member keeps processing unreleased partitions, which
//     are then in m.retained.
//   - Setting m.urgent makes the next heartbeat due at once.
//
// Heartbeats and describe requests share a connection. Each response is then
// newer than the one before, and the broker's throttling slows both. A
// heartbeat lists every granted partition, even before its OnAssign: the broker
// would give an unlisted one away at once.
//
// # Timeouts
//
// A disconnected member must stop before the group reassigns its partitions. So
// it counts the session from when it sent its last successful heartbeat, not
// from the response. m.contact holds that time. The session is suspended while
// a join or sync waits. See session.go for the short session of a member that
// is stopping.
//
// A new member gets no short session. It would need a rebalance to get the
// ordinary one back, and brokers before Kafka 3.3.2 would keep the short one
// for ever.
//
// # Testing a change
//
// Package faultsim checks the guarantees under random faults:
//
//	go test ./internal/testkit/faultsim -histories 14000
//
// Its TestMutants patches copies of these files with seeded bugs. If you change
// a patched line, update testdata/mutants/bugs.txt there.
package membership
