package bench

import (
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Result is the outcome of running one workload with one assignor and seed.
// "assignctl bench" prints its JSON form as one line.
type Result struct {
	Workload string `json:"workload"`
	Strategy string `json:"strategy"` // the strategy's specification
	Seed     uint64 `json:"seed"`

	Total Total  `json:"total"`
	Steps []Step `json:"steps,omitempty"` // the first step is the initial assignment

	// Deploys sums up each whole deploy. It is set only with [Options.Deploys],
	// and without [Sequence.Other].
	Deploys []simulation.DeployMoves `json:"deploys,omitempty"`

	// MissingInputs names what the assignor reads but no step has, such as
	// "member.labels.tier", "signal lag" or "topic payments".
	MissingInputs []string `json:"missing_inputs,omitempty"`
	// Reasons says why partitions were unassigned, unless that was intended.
	Reasons []strategy.Reason `json:"-"`

	Asserted []*simulation.Assertion `json:"-"` // the assertions that were checked, or nil
	Failed   []simulation.Failure    `json:"-"` // the failed assertions, ordered by step
	Doubts   []string                `json:"-"` // about the assertions and the strategy

	// Simulation holds each step's group, assignment and moves. It is set only
	// with [Options.Keep].
	Simulation *simulation.Result `json:"-"`
}

// A Step is the outcome of one event.
type Step struct {
	Event string  `json:"event"` // such as "start" or "leave pod-3; join pod-7~2"
	At    float64 `json:"at"`    // seconds since the first step, or 0 if unknown
	// By names the assignor that handled the step. It is empty if the assignor
	// being measured handled the step.
	By string `json:"by,omitempty"`

	Metrics strategy.Metrics `json:"metrics"`
	Moved   int              `json:"moved"`  // partitions that left their previous owner
	Rounds  int              `json:"rounds"` // rebalances in this step; may be 0
	// Disturbed counts the members that had partitions before the step and
	// whose assignment changed.
	Disturbed int    `json:"disturbed"`
	Stopped   string `json:"stopped,omitempty"`
	Fallback  string `json:"fallback,omitempty"` // see [simulation.Step]
	// Intended counts those of Metrics.Unassigned that the assignor means to
	// leave unread.
	Intended int `json:"intended,omitempty"`

	Cost
}

// Cost is the time and memory that the assignor's calls used in a step or a
// workload. It is not deterministic, and is zero unless [Options.Time] is set.
type Cost struct {
	Nanoseconds int64  `json:"ns,omitempty"`
	Allocs      uint64 `json:"allocs,omitempty"` // counts allocations in this process only, not in plugins
	Bytes       uint64 `json:"bytes,omitempty"`
}

func (c *Cost) add(x Cost) {
	c.Nanoseconds += x.Nanoseconds
	c.Allocs += x.Allocs
	c.Bytes += x.Bytes
}

// Total summarizes the steps of a workload, except those that another assignor
// handled. Move counts are sums. Balance figures are the worst of any step.
type Total struct {
	Steps     int `json:"steps"`
	Rounds    int `json:"rounds"`
	FollowUps int `json:"follow_ups"` // rounds after the first of each step
	Most      int `json:"most_rounds"`

	Voluntary        int `json:"voluntary"`
	VoluntaryMinimum int `json:"voluntary_minimum"` // summed over the steps with a rebalance
	Excess           int `json:"excess"`
	Forced           int `json:"forced"`
	Placed           int `json:"placed"`
	Disturbed        int `json:"disturbed"`

	Max         float64 `json:"max"`
	Min         float64 `json:"min"`
	Skew        float64 `json:"skew"`
	CV          float64 `json:"cv"`
	Regret      float64 `json:"regret"`
	RegretRatio float64 `json:"regret_ratio"`
	// Bound is true if any step used a lower bound instead of the exact
	// optimum. That affects the figures for minimum moves, excess moves and
	// regret (the distance from the best balance).
	Bound      bool `json:"bound,omitempty"`
	TopicSkew  int  `json:"topic_skew"`
	Unassigned int  `json:"unassigned"`
	RackMisses int  `json:"rack_misses"`
	Misplaced  int  `json:"misplaced,omitempty"`
	// Stopped counts the steps in which the assignor reached its work limit.
	Stopped int `json:"stopped,omitempty"`

	// Intended is the part of Unassigned that is no fault: the rest is the most
	// that a step left unassigned without meaning to.
	Intended int `json:"intended,omitempty"`

	LeaderRackMisses int `json:"leader_rack_misses"`
	// Fallbacks counts the steps in which the assignor failed, so that a fallback decided.
	Fallbacks int `json:"fallbacks"`
	// Policy measures the steps by what the assignor balances, within its
	// constraints. It is zero if the figures above already do.
	Policy strategy.PolicyMetrics `json:"policy,omitzero"`

	Cost
}

func newStep(s *simulation.Step) Step {
	return Step{
		Event: s.Event, Metrics: s.Metrics, Moved: len(s.Moved), Rounds: s.Rounds, Disturbed: disturbed(s),
		Stopped: s.Assignment.Stopped, Fallback: s.Fallback,
		Intended: verdict.OfAssignment(&s.Metrics, &s.Assignment).Intended,
	}
}

// disturbed counts the members that owned partitions and whose assignment
// changed.
func disturbed(step *simulation.Step) (n int) {
	for i := range step.Group.Members {
		member := &step.Group.Members[i]
		if len(member.Owned) > 0 && !partitionlist.Equivalent(member.Owned, step.Assignment.Members[member.ID]) {
			n++
		}
	}
	return n
}

// total sums up the steps that the measured assignor handled.
func total(steps []Step) Total {
	var sum Total
	var all verdict.Total
	for i := range steps {
		step := &steps[i]
		if step.By != "" {
			continue
		}

		sum.Steps++
		sum.Rounds += step.Rounds
		sum.FollowUps += max(0, step.Rounds-1)
		sum.Most = max(sum.Most, step.Rounds)
		sum.Disturbed += step.Disturbed

		if step.Stopped != "" {
			sum.Stopped++
		}
		if step.Fallback != "" {
			sum.Fallbacks++
		}
		sum.add(step.Cost)
		all.Add(verdict.Step{Metrics: &step.Metrics, Rounds: step.Rounds, Intended: step.Intended})
	}

	metrics := all.Metrics()
	sum.Voluntary = metrics.Voluntary
	sum.VoluntaryMinimum = metrics.VoluntaryMinimum
	sum.Excess = metrics.Excess
	sum.Forced = metrics.Forced
	sum.Placed = metrics.Placed
	sum.Max = metrics.Max
	sum.Min = metrics.Min
	sum.Skew = metrics.Skew
	sum.CV = metrics.CV
	sum.Regret = metrics.Regret
	sum.RegretRatio = metrics.RegretRatio
	sum.Bound = metrics.Bound
	sum.TopicSkew = metrics.TopicSkew
	sum.Unassigned = metrics.Unassigned
	sum.Intended = all.Verdict().Intended
	sum.RackMisses = metrics.RackMisses
	sum.LeaderRackMisses = metrics.LeaderRackMisses
	sum.Misplaced = metrics.Misplaced
	sum.Policy = metrics.Policy
	return sum
}
