// Package load assigns partitions by the work that members measure. It moves
// partitions off members that cannot keep up, and otherwise leaves them alone:
//
//	Assignors: []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
//
// Members of package consumer then measure their load by themselves. See
// docs/assign/balance-by-load.md.
//
// [Assignor] lists its steps and thresholds, and says how members time their
// handlers.
package load
