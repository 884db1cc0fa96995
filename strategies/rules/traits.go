package rules

import (
	"context"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// HostTraits is for this module's own use.
func (a *Assignor) HostTraits() call.Traits {
	return call.Traits{
		KeepsConstraints: true, NamedTopics: a.namedTopics,
		MarkIntended: func(ctx context.Context, group, unassigned any) error {
			return a.markIntended(ctx, group.(*strategy.Group), unassigned.([]strategy.Unassigned))
		},
	}
}

// HostTraits is for this module's own use.
func (f *File) HostTraits() call.Traits {
	return call.Traits{
		KeepsConstraints: true, LogTo: f.LogTo, Policy: filePolicy{f},
		NamedTopics: func() []string { return f.latest().namedTopics() },
		MarkIntended: func(ctx context.Context, group, unassigned any) error {
			return call.MarkIntended(ctx, f.rulesFor(ctx), group, unassigned)
		},
	}
}

type filePolicy struct{ *File }

// Pin pins the rules in effect, whatever the file holds later.
func (p filePolicy) Pin() (version string, signals []string, pin func(context.Context) context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()

	rules := p.rules
	pin = func(ctx context.Context) context.Context { return call.Pin(ctx, p.File, rules.Assignor) }
	return rules.version, rules.Signals(), pin
}
