// Package strategy defines the interface for partition assignors in a Kafka
// consumer group. An [Assignor] turns a [Group] into an [Assignment].
//
// The package also provides:
//
//   - functions that analyze any group or assignment: [Tabulate], [Validate]
//     and [Measure]
//   - wrappers for any assignor: [Cooperative] and [Fallback]
//   - a registry that creates an assignor from a specification string:
//     [Register] and [Parse]
//
// The built-in assignors are in the packages under strategies. This package
// does no I/O and depends only on the standard library, so importing it does
// not pull in a Kafka client.
//
// # Writing an assignor
//
// Most policies only pick a member for each partition. Pass that function to
// [Choose]. For an algorithm that needs the whole group:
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
package strategy
