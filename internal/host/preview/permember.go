package preview

import (
	"context"
	"log/slog"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/strategy"
)

// PerMember is an assignor of which each simulated member has its own instance.
// Outside a simulation, it acts as the assignor that it wraps.
type PerMember struct {
	strategy.Assignor
	// New creates a member's instance. If it is nil, members share Assignor.
	New func(m *strategy.Member) (strategy.Assignor, error)

	logger *slog.Logger
}

// Unwrap implements [strategy.Wrapper].
func (p *PerMember) Unwrap() strategy.Assignor { return p.Assignor }

// Assign calls the instance of the simulated leader; see [Hooks.Lead].
func (p *PerMember) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if leader, ok := call.Pinned(ctx, p).(strategy.Assignor); ok {
		return leader.Assign(ctx, g)
	}
	return p.Assignor.Assign(ctx, g)
}

// Explain implements [strategy.Explainer].
func (p *PerMember) Explain(
	ctx context.Context, g *strategy.Group, a *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return strategy.Explain(ctx, p.Assignor, g, a, of)
}

// HostTraits implements [call.Describer].
func (p *PerMember) HostTraits() call.Traits { return call.Traits{LogTo: p.LogTo} }

// LogTo sets the logger for failed hooks and for the instances' own warnings.
// Call it before a simulation.
func (p *PerMember) LogTo(logger *slog.Logger) {
	p.logger = logger
	p.shareLogger(p.Assignor)
}

func (p *PerMember) shareLogger(a strategy.Assignor) {
	if p.logger != nil {
		describe.LogTo(a, p.logger)
	}
}

// Map returns a copy of p in which f has converted the assignor, and converts
// each new instance. The shared assignor and the instances thus stay alike.
func (p *PerMember) Map(f func(strategy.Assignor) (strategy.Assignor, error)) (strategy.Assignor, error) {
	a, err := f(p.Assignor)
	if err != nil {
		return nil, err
	}

	mapped := &PerMember{Assignor: a, logger: p.logger}
	if p.New == nil {
		return mapped, nil
	}
	mapped.New = func(m *strategy.Member) (strategy.Assignor, error) {
		instance, err := p.New(m)
		if err != nil {
			return nil, err
		}
		return f(instance)
	}
	return mapped, nil
}
