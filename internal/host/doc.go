// Package host runs the assignors of one member of a live group. The consumer,
// the wrapper, franzbalancer and assignctl serve all use a [Member], and add
// only what their Kafka client needs.
//
// A member has a [Host] for each assignor, which starts its plugins, calls its
// hooks, and turns a JoinGroup response into assignments. The hosts share a
// [Collector] of signals. The subpackages have the details:
//
//   - describe finds out what an assignor consists of;
//   - round decides one round of a rebalance;
//   - edit runs the assignor between rebalances;
//   - signals stores measurements, and decides when they justify a rebalance;
//   - preview plays the members' part in a simulation;
//   - diagnose finds what an assignor lacks.
//
// # Terms
//
//   - A host is a [Host]: the code that runs one assignor for one member. In
//     this package and its subpackages, the word also stands for any code that
//     runs an assignor in that way, and not for a machine.
//   - A client is the code that connects a [Member] to a Kafka client library,
//     such as the consumer or the wrapper.
//   - A round is one JoinGroup and SyncGroup exchange. A cooperative rebalance
//     takes several rounds.
//   - The policy is the part of an assignor that can be edited, such as a rules
//     file.
//   - A dry run is a call of the assignor between rebalances, whose assignment
//     is not sent. An [edit.Watch] makes dry runs for the policy. The
//     [Collector] makes them on the stable group, to see whether new signal
//     values would move partitions.
//   - Custom signals are those that the application measures.
//   - Load signals come from the reports in which members time their handlers;
//     see package workload.
//   - A scope lists the signals, topics and members to measure.
package host
