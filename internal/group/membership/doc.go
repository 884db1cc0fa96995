// Package membership implements the member side of Kafka's group protocols as
// pure state machines: [Machine] for the classic protocol, and [ConsumerMachine]
// for the consumer protocol (KIP-848). They use no goroutines, clock, I/O, locks
// or randomness. The consumer runs them over the network. Simulations and tests
// run them in virtual time.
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
//  5. Step with [Tick] at [Output.Wake].
//  6. Stop when [Output.Ended] is set.
//
// Both machines guarantee the following:
//
//   - Callbacks are serial. The next one starts only after [CallbackDone].
//   - Each partition of an Assign appears in exactly one later Revoke or Lost,
//     even at shutdown. No other partition appears in one.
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
package membership
