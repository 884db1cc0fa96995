// Package simulation shows how an assignor handles a consumer group over a
// series of events, without a cluster. A [Scenario] holds topics, members and
// events; [Read] loads one from YAML. [Run] applies the events in order and
// calls the assignor after each, as the group leader would. It records the
// assignments, the moves and their metrics. [Assert] checks conditions on the
// result.
//
// [Run] says how it simulates rebalances, user data and static members.
package simulation
