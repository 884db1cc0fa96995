// Package simulation shows how an assignor handles a consumer group over a
// series of events, without a cluster. A [Scenario] holds topics, members and
// events; [Read] loads one from YAML. [Run] applies the events in order and
// calls the assignor after each, as the group leader would. It records the
// assignments, the moves and their metrics. [Assert] checks conditions on the
// result.
//
// # Rebalances
//
// Each step is one rebalance, which completes before the next event. An eager
// assignor is called once per step. It still sees the members' previous
// partitions, as an eager sticky assignor would through its user data.
//
// A cooperative assignor is called again while it withholds partitions. Before
// each new round, members take their assigned partitions, owners revoke the
// withheld ones, and the generation increases by one.
//
// User data is not simulated. One assignor instance stands in for all members,
// so its UserData and OnAssignment methods are never called.
//
// # Static members
//
// A member with an instance id (KIP-345) stays in the group during a deploy or
// restart, because the broker waits for its session timeout. It keeps its id
// and partitions, and the step has no rebalance. Only a leave event removes a
// static member. A dynamic member comes back with a new id, such as ID~2, and
// no partitions.
package simulation
