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
// A cooperative assignor is called again while it withholds or revokes
// partitions. Before each new round, members take their assigned partitions,
// owners revoke the others, and the generation increases by one. Members expect
// the partitions that were withheld for them, as consumers with hand-over do.
//
// A member leaves at once, as a consumer does whose context ends. A consumer's
// Close drains first. To simulate a drain, set the capacity to 0 beforehand.
//
// # User data
//
// The assignor's UserData and OnAssignment hooks run for each member, and their
// data passes through the encodings of a live group. If a hook fails, the member
// goes on without it, and slog's default logger gets a warning.
//
// Live members each have their own assignor. [PerMember] simulates that. Without
// it, members take turns with one instance: each turn calls OnAssignment with
// the member's last assignment, which is empty for a new member, and then
// UserData. That is exact if the hooks remember only the last assignment.
//
// If the scenario gives a member user data, the member sends that until the hook
// returns other data after an OnAssignment.
//
// # Static members
//
// A member with an instance id (KIP-345) stays in the group during a deploy or
// restart, because the broker waits for its session timeout. It keeps its id
// and partitions, and the step has no rebalance. Only a leave event removes a
// static member. A dynamic member comes back with a new id, such as ID~2, and
// no partitions.
package simulation
