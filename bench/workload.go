package bench

import (
	"time"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Workload generates a group and its events from a seed. It must not be
// modified once it is in use. Concurrent runs can share it.
type Workload struct {
	// Name selects the workload, such as rolling/static. Workloads with the
	// same prefix before a slash are shown together.
	Name    string
	Summary string // one line, without a full stop
	Source  string // where the workload's parameters come from, or "" if they are assumptions

	// New generates the sequence for a seed. The same seed always gives the
	// same sequence.
	New func(seed uint64) (*Sequence, error)
}

// A Sequence is the scenario that a workload generates for one seed.
type Sequence struct {
	Scenario *simulation.Scenario

	// At holds the time of each event, measured from the beginning of the
	// sequence, in non-decreasing order. It is nil if the times are unknown. It
	// must be nil if any event has several steps.
	At []time.Duration

	// Other returns an assignor to use for g instead of the measured assignor.
	// If Other is nil or returns nil, the measured assignor is used. This
	// models a group in which some members do not support the measured assignor
	// yet. The returned assignor must depend only on g.
	Other func(g *strategy.Group) strategy.Assignor

	// Deploy says that all events together are one deploy of dynamic members.
	Deploy bool

	// pods names the pod of each member id, for ids that do not show it.
	pods map[string]string
}

// Of returns a workload that runs the scenario s for every seed.
func Of(name, summary string, s *simulation.Scenario) Workload {
	generate := func(uint64) (*Sequence, error) { return &Sequence{Scenario: s}, nil }
	return Workload{Name: name, Summary: summary, New: generate}
}

// All returns every built-in workload: first [Profiles], then one for each
// shape in [Grid], then "leaders", in which partition leaders move between
// racks.
func All() []Workload {
	list := Profiles()
	for _, s := range Grid() {
		list = append(list, s.Workload())
	}
	return append(list, movingLeaders())
}
