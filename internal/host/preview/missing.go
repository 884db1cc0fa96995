package preview

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// An assignor declares the signals that it reads, such as lag. A live leader
// measures no other signals, but a simulated group may have them.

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

	// [Undeclared] runs the assignor on the first, the middle and the last of the
	// states that have undeclared signals. Which is the middle one is known only
	// at the end, and keeping them all would take too much memory. So the survey
	// keeps evenly spaced ones, and doubles the spacing when they get too many.
	// The fields count only states for which [CanProbe] is true.
	spaced []*strategy.Group // spaced[i] is state number i*stride
	stride int               // a power of two
	count  int               // how many states were added
	last   *strategy.Group   // state number count-1
}

// NewSurvey returns a survey without any state.
func NewSurvey(a strategy.Assignor) *Survey { return &Survey{assignor: a, stride: 1} }

// Add adds the group's next state, which the caller must not modify afterwards.
// The survey keeps it if it is the first with some input, or if Missing may
// have to run the assignor on it.
func (s *Survey) Add(g *strategy.Group) {
	s.witnesses.Add(s.assignor, g) // keeps the first state with each input
	if !CanProbe(g, strategy.SignalsOf(s.assignor)) {
		return
	}

	if s.count%s.stride == 0 {
		s.spaced = append(s.spaced, g)
	}
	s.count++
	s.last = g

	// This state's size stands for that of the others.
	size := len(g.Members)
	for i := range g.Topics {
		size += int(g.Topics[i].Partitions)
	}
	if len(s.spaced) > max(minSurveyed, maxSurveyed/size) {
		s.thin()
	}
}

// thin drops every other state of s.spaced, and doubles the stride to match.
func (s *Survey) thin() {
	var kept []*strategy.Group
	for pair := range slices.Chunk(s.spaced, 2) {
		kept = append(kept, pair[0])
	}
	s.spaced = kept
	s.stride *= 2
}

// Missing names the inputs that no state has, and the signals that the assignor
// uses without declaring them.
func (s *Survey) Missing(ctx context.Context) []string {
	names := diagnose.Absent(diagnose.Reads(s.assignor), s.witnesses.States...)
	names = append(names, diagnose.AbsentOfTopics(s.assignor, s.witnesses.States...)...)

	// Once states were dropped, the middle one may be gone. The nearest earlier
	// one takes its place.
	probed := s.spaced
	if s.stride > 1 {
		probed = []*strategy.Group{s.spaced[0], s.spaced[s.count/2/s.stride], s.last}
	}
	for _, signal := range Undeclared(ctx, s.assignor, probed...) {
		names = append(names, diagnose.UndeclaredPrefix+signal)
	}
	return names
}

// Declared returns g with only the signals that the assignor declares, as a
// live leader measures no others. A preview could otherwise show an assignment
// that no live group gets.
func Declared(a strategy.Assignor, g *strategy.Group) *strategy.Group {
	return DeclaredFrom(nil, a, g)
}

// DeclaredFrom is [Declared] for a caller that has the table of g, or of a group
// like it; see [strategy.Table.Retabulate].
func DeclaredFrom(known *strategy.Table, a strategy.Assignor, g *strategy.Group) *strategy.Group {
	others := diagnose.OtherSignals(g, strategy.SignalsOf(a))
	if len(others) == 0 {
		return g
	}

	t, err := known.Retabulate(diagnose.WithoutSignals(g, others...))
	if err != nil {
		return g // the assignor reports the invalid group
	}
	return t.Group
}

// Undeclared returns signals that would change the assignment if the assignor
// declared them. To bound the cost, it tries only the first, middle and last of
// the group's states that have other signals, and only a sample of a large one.
func Undeclared(ctx context.Context, a strategy.Assignor, states ...*strategy.Group) []string {
	declared := strategy.SignalsOf(a)
	states = slices.DeleteFunc(slices.Clone(states), func(g *strategy.Group) bool { return !CanProbe(g, declared) })

	probe := ProbeOf(ctx, a)
	for _, g := range Probed(states) {
		names := probe.Undeclared(probe.Sample(g), declared)
		if len(names) > 0 {
			return names
		}
	}
	return nil
}

// Probed returns the first, the middle and the last of the states, which are
// those that are worth the cost of a probe.
func Probed[State any](states []State) []State {
	if n := len(states); n > 3 {
		return []State{states[0], states[n/2], states[n-1]}
	}
	return states
}

// CanProbe reports whether g has members, and signals that are not declared.
func CanProbe(g *strategy.Group, declared []string) bool {
	return len(g.Members) > 0 && len(diagnose.OtherSignals(g, declared)) > 0
}

// NameUndeclared adds to an assignor's error the undeclared signals with which
// it would not have failed. It probes the whole group, as a sample may not
// fail.
func NameUndeclared(ctx context.Context, a strategy.Assignor, g *strategy.Group, err error) error {
	if len(g.Members) == 0 {
		return err
	}

	names := ProbeOf(ctx, a).Undeclared(g, strategy.SignalsOf(a))
	if len(names) == 0 {
		return err
	}
	return fmt.Errorf("undeclared signal %s (%s): %w", strings.Join(names, ", "), diagnose.DeclareAdvice, err)
}

// ProbeOf returns a probe of an assignor. Like a live leader, it hides the
// topics without a subscriber, which could change how ties are broken.
//
// The groups are made up, so a failure says nothing about the user's: the
// assignor's fallbacks neither log it nor call OnFailure. Once ctx has ended,
// the probe fails without calling the assignor. A series of runs goes on after
// an error, and each would otherwise start a call only to abandon it.
func ProbeOf(ctx context.Context, a strategy.Assignor) diagnose.Probe {
	ctx = withFallbacks(ctx, func(f *strategy.FallbackAssignor) {
		f.Logger, f.OnFailure = slog.New(slog.DiscardHandler), nil
	})

	return func(g *strategy.Group) (strategy.Assignment, error) {
		if ctx.Err() != nil {
			return strategy.Assignment{}, ctx.Err()
		}
		return Assign(ctx, a, Subscribed(g))
	}
}
