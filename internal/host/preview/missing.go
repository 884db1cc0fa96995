package preview

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// A Survey retains states for [Undeclared] until they have maxSurveyed members
// and partitions in all. It may retain minSurveyed states of any size.
const (
	maxSurveyed = 100_000
	minSurveyed = 4
)

// A Survey finds the inputs that an assignor reads but never gets, from one
// state of the group at a time. Its memory does not grow with the states.
type Survey struct {
	assignor  strategy.Assignor
	witnesses diagnose.Witnesses

	// Undeclared probes the middle state, which is known only at the end. So
	// spaced holds every stride-th state that can be probed.
	spaced []*strategy.Group
	stride int
	count  int // the states that can be probed
	last   *strategy.Group
}

// NewSurvey returns a survey without any state.
func NewSurvey(a strategy.Assignor) *Survey { return &Survey{assignor: a, stride: 1} }

// Add adds the group's next state, which the caller must not modify afterwards.
func (s *Survey) Add(g *strategy.Group) {
	s.witnesses.Add(s.assignor, g)
	if !CanProbe(g, strategy.SignalsOf(s.assignor)) {
		return
	}

	if s.count%s.stride == 0 {
		s.spaced = append(s.spaced, g)
	}
	s.count++
	s.last = g

	size := len(g.Members)
	for i := range g.Topics {
		size += int(g.Topics[i].Partitions)
	}
	if len(s.spaced) > max(minSurveyed, maxSurveyed/size) {
		s.thin()
	}
}

// thin drops every other state of s.spaced.
func (s *Survey) thin() {
	var kept []*strategy.Group
	for pair := range slices.Chunk(s.spaced, 2) {
		kept = append(kept, pair[0])
	}
	s.spaced = kept
	s.stride *= 2
}

// Missing names the inputs that no state has, and the signals that the assignor
// uses without declaring them. In a long series of large states, it probes one
// near the middle in place of the middle one.
func (s *Survey) Missing(ctx context.Context) []string {
	names := diagnose.Absent(diagnose.Reads(s.assignor), s.witnesses.States...)
	names = append(names, diagnose.AbsentOfTopics(s.assignor, s.witnesses.States...)...)

	probed := s.spaced
	if s.stride > 1 {
		probed = []*strategy.Group{s.spaced[0], s.spaced[s.count/2/s.stride], s.last}
	}
	for _, signal := range Undeclared(ctx, s.assignor, probed...) {
		names = append(names, diagnose.UndeclaredPrefix+signal)
	}
	return names
}
