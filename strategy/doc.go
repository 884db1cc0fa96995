// Package strategy defines the interface for partition assignors in a Kafka
// consumer group. An [Assignor] turns a [Group] into an [Assignment].
//
// The built-in assignors are in the packages under strategies. This package
// does no I/O and depends only on the standard library, so importing it does
// not pull in a Kafka client.
//
// # Index by task
//
// Most authors need only the first three entries.
//
//   - Pick a member for each partition: [Choose], [Choice], [Member].
//   - Say what must never happen: [ChooseWithin], [ConstraintsFunc],
//     [Constraints].
//   - Read lag, or be judged in previews: [WithSignals], [WithBalance].
//   - Assign the whole group at once: [Assignor], [Group], [Tabulate], [Table],
//     [Assignment], [Cooperative].
//   - Give such an assignor more abilities: the interfaces that [Assignor]
//     lists, and [Wrapper].
//   - Apply edits of its policy to a running group: [Versioned].
//   - Explain its decisions: [Explainer], [Derive], [Explanation].
//   - Choose what assigns after a failure: [Fallback].
//   - Give it a name for assignctl: [Register], [Definition], [Spec], [Parse].
//   - Test it: package strategy/strategytest, [Validate], [Measure].
//
// An assignor's author can skip the rest, which is for hosts. A host is a program
// that runs assignors, such as a consumer or a simulator:
//
//   - Ask an assignor through its wrappers: [As], [ProtocolOf], [ConstrainerOf],
//     [ConstraintsOf], [UnitsOf], [SignalsOf], [InputsOf], [Explain].
//   - Call its hooks: [UserDataFor], [Notify], [Close], [Recover].
//   - List the registered ones: [Names], [Lookup].
//   - Tell failures apart: [Failure], [InvalidError], [GroupError],
//     [PanicError], [PartialError], [SpecError].
//
// # Assigning the whole group
//
//   - Implement Name and Assign. [Assignor] lists the rules for Assign.
//   - Start with [Tabulate]. It numbers members, topics and partitions in
//     canonical order, and resolves conflicting ownership claims.
//     [Table.Assignment] builds the result.
//   - Include every member in the result, even those that get no partitions.
//     List unassigned partitions in Unassigned, with the correct [Reason].
//   - For cooperative rebalancing, wrap the assignor in [Cooperative]. It
//     withholds the partitions that another member still owns.
//   - Implement the optional interfaces that you need; [Assignor] lists them.
//   - Run [github.com/assignkit/assignkit/strategy/strategytest] in your tests.
//
// # Later rounds
//
// A cooperative move takes two rounds, and Assign runs in both. With hand-over,
// [Table.Keeper] already names the new owner in the second.
//
// If Assign chooses other moves in the second round although its inputs are
// unchanged, the leader warns and completes the first round's assignment.
// It does not warn if Assign repeats that assignment for the first round's
// group, and would keep it once it is complete. Changed user data does not count
// as a changed input. The different result does apply in these cases:
//
//   - A member has called the consumer's Rejoin.
//   - A failed assignor has recovered.
//   - The earlier result breaks the constraints.
//   - It keeps all earlier moves, and either assigns more partitions or is
//     confirmed by a second call.
//
// To decide whether to warn, the leader may call Assign twice more. During a
// rolling deploy it does not repeat the first round, and may not warn.
//
// # Timing of user data
//
// The consumer waits 2 s for [UserDataProvider.UserData]. Data that arrives
// later starts no rebalance. A member joins without data only if no call has
// succeeded yet, or if the last successful one returned nil.
//
// The consumer also asks after each assignment, and sends that copy in a move's
// second round. While a slow call runs, [Notifier.OnAssignment] waits its turn.
// The latest 16 calls of the two methods are kept.
//
// # Explanations through a wrapper
//
// "assignctl explain" shows the inner assignor's reasons, under that assignor's
// name, only if the [Wrapper] left the assignment unchanged. Implement
// [Explainer] to give your own.
package strategy
