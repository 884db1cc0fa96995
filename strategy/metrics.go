package strategy

// Metrics is the result of [Measure]. A member's load is its number of
// partitions, or the sum of their weights if any topic has weights. Loads are
// divided by the member's capacity. Draining members are excluded from all load
// figures.
type Metrics struct {
	Members    int `json:"members"`
	Partitions int `json:"partitions"` // partitions of topics that have a subscriber
	Unassigned int `json:"unassigned"` // subscribed partitions that are unassigned

	// Max, Min and Mean summarize the members' load/capacity ratios.
	Max  float64 `json:"max"`
	Min  float64 `json:"min"`
	Mean float64 `json:"mean"`
	Skew float64 `json:"skew"` // Max - Min
	CV   float64 `json:"cv"`   // standard deviation / Mean
	// Jain is Jain's fairness index, 1/(1+CV²). It is 1 for even loads, and
	// 1/Members if one member has everything.
	Jain float64 `json:"jain"`

	// Regret is the amount by which Σ load²/capacity exceeds its minimum. If
	// Regret is 0, the assignment is optimal by every convex measure of skew.
	Regret      float64 `json:"regret"`
	RegretRatio float64 `json:"regret_ratio"` // Regret divided by that minimum
	// Bound is true if Regret and VoluntaryMinimum use a lower bound instead of
	// the exact optimum. This happens if partitions have weights, which makes
	// the problem NP-hard, or if finding the optimum took too long.
	Bound bool `json:"bound,omitempty"`

	// TopicSkew is the largest difference between two subscribers' partition
	// counts within one topic.
	TopicSkew int `json:"topic_skew"`

	// Voluntary and the next four fields count moves relative to the previous
	// owners.
	Voluntary        int `json:"voluntary"`         // partitions taken from an owner that still subscribes
	VoluntaryMinimum int `json:"voluntary_minimum"` // the fewest voluntary moves needed for optimal balance
	Excess           int `json:"excess"`            // Voluntary - VoluntaryMinimum, at least 0
	Forced           int `json:"forced"`            // partitions moved because their owner unsubscribed
	Placed           int `json:"placed"`            // assigned partitions that had no previous owner

	// RackMisses counts the partitions that have no replica in their owner's
	// rack. It counts only cases where the racks are known.
	RackMisses int `json:"rack_misses"`
	// LeaderRackMisses counts the partitions whose leader is not in their
	// owner's rack, where both racks are known.
	LeaderRackMisses int `json:"leader_rack_misses,omitempty"`
	// Misplaced counts the partitions on draining members that another member
	// could take.
	Misplaced int `json:"misplaced,omitempty"`

	// Policy is set only by [Table.MeasureFor]. It is zero if the figures above
	// already are the assignor's own.
	Policy PolicyMetrics `json:"policy,omitzero"`
}

// PolicyMetrics measures an assignment by what its assignor balances, within
// the assignor's [Constraints]. Its fields mean the same as those of [Metrics].
type PolicyMetrics struct {
	// Balances is the assignor's [Balance.Of]. If it is [BalancesUnknown], the
	// figures count partitions.
	Balances    string `json:"balances"`
	Constrained bool   `json:"constrained,omitempty"`
	Violations  int    `json:"violations,omitempty"` // breaches of the constraints
	// Split counts the units of [Constraints.Together] or a [UnitProvider] that
	// have several owners. That is no violation if no member may own a whole unit.
	Split int `json:"split,omitempty"`

	Max  float64 `json:"max"`
	Min  float64 `json:"min"`
	Skew float64 `json:"skew"`

	// Known is true if the assignor's own optimum is known. Otherwise Regret
	// and RegretRatio allow no verdict, even if they are 0. With
	// [Balance.Host], they measure the hosts' loads if the members' are
	// optimal.
	Known       bool    `json:"known"`
	Regret      float64 `json:"regret"`
	RegretRatio float64 `json:"regret_ratio"`

	VoluntaryMinimum int `json:"voluntary_minimum"`
	Excess           int `json:"excess"`
	// Bound is true if the assignor may need more moves than VoluntaryMinimum.
	// Excess then allows no verdict.
	Bound bool `json:"bound,omitempty"`
}
