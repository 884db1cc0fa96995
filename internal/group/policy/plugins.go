package policy

import (
	"context"
	"errors"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// A Plugin is an assignor that runs in a process of its own. RemoteHooks tells
// it from a user's assignor that happens to have a Start method.
type Plugin interface {
	RemoteHooks
	Start(context.Context) error
}

// Plugins returns the plugins that an assignor or its fallbacks use.
func Plugins(a strategy.Assignor) (list []Plugin) {
	for _, link := range Chain(a) {
		p, ok := strategy.As[Plugin](link)
		if !ok {
			p, ok = strategy.ConstrainerOf(link).(Plugin)
		}
		if ok {
			list = append(list, p)
		}
	}
	return list
}

// StartPlugins starts an assignor's plugins, and waits for them. Those that
// fail go on trying in the background.
func StartPlugins(ctx context.Context, a strategy.Assignor) error {
	var errs []error
	for _, p := range Plugins(a) {
		errs = append(errs, p.Start(ctx))
	}
	return errors.Join(errs...)
}

// StartForUserData starts the plugin that supplies an assignor's user data, if
// any, and waits for it. A hook's time limit then need not cover the start.
// It returns the plugin's version.
func StartForUserData(ctx context.Context, a strategy.Assignor) (version string, err error) {
	p, ok := strategy.As[Plugin](a)
	if !ok {
		return "", nil
	}
	if userData, _ := p.Hooks(); userData {
		err = p.Start(optional.ForUserData(ctx, &version))
	}
	return version, err
}

// ReportStartFailure logs an error of [StartPlugins]. It reports whether the
// member would now, as leader, give no partition a new owner.
func ReportStartFailure(ctx context.Context, log *slog.Logger, a strategy.Assignor, err error) (stalls bool) {
	stalls = lacksConstraints(ctx, Chain(a))
	effect := "a fallback assigns"
	if stalls {
		effect = "no partition gets a new owner; use a fallback that states constraints"
	}
	log.Warn("starting a plugin failed; retrying", "assignor", a.Name(), "as_leader", effect, "error", err)
	return stalls
}

// lacksConstraints reports whether a chain's first assignor is a plugin that
// cannot state its constraints, and no fallback has any; see
// [strategy.FallbackAssignor.ConstrainedBy].
func lacksConstraints(ctx context.Context, chain []strategy.Assignor) bool {
	if len(Plugins(chain[0])) == 0 {
		return false
	}

	t, err := strategy.Tabulate(&strategy.Group{
		Topics:  []strategy.Topic{{Name: "probe", Partitions: 1}},
		Members: []strategy.Member{{ID: "probe", Topics: []string{"probe"}}},
	})
	if err != nil {
		return false // unreachable, as the group is valid
	}

	_, err = askConstraints(ctx, askTime, t, chain[0])
	return err != nil && !slices.ContainsFunc(chain[1:], func(a strategy.Assignor) bool {
		stated, _ := ask(ctx, askTime, t, statesConstraints(a))
		return stated
	})
}

func statesConstraints(a strategy.Assignor) question[bool] {
	return func(ctx context.Context, t *strategy.Table) (bool, error) {
		constrainer := strategy.ConstrainerOf(a)
		if constrainer == nil {
			return false, nil
		}
		c, err := constrainer.Constraints(ctx, t)
		return err == nil && !c.IsZero(), err
	}
}
