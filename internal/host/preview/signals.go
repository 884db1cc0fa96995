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

// Declared returns g with only the signals that the assignor declares, as a
// live leader measures no others. A preview could otherwise show an assignment
// that no live group gets.
func Declared(a strategy.Assignor, g *strategy.Group) *strategy.Group {
	others := diagnose.OtherSignals(g, strategy.SignalsOf(a))
	if len(others) == 0 {
		return g
	}

	t, err := strategy.Tabulate(diagnose.WithoutSignals(g, others...))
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

// ProbeOf returns a probe of an assignor. Its fallbacks neither log nor report
// failures, as the groups are made up. It fails at once after ctx has ended, so
// that a series of runs starts no more calls.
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
