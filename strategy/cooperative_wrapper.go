package strategy

import (
	"context"

	"github.com/assignkit/assignkit/internal/call"
)

// A cooperativeWrapper makes a wrapper safe that changes the result of a
// cooperative assignor.
type cooperativeWrapper struct{ declaration }

func (cooperativeWrapper) Protocol() Protocol { return ProtocolCooperative }

func (w cooperativeWrapper) Assign(ctx context.Context, group *Group) (Assignment, error) {
	table, err := Tabulate(group)
	if err != nil {
		return Assignment{}, err
	}

	// A wrapper may rely on seeing what is withheld, so a valid result stands.
	assignment, err := w.Assignor.Assign(ctx, group)
	if err != nil || withholdsLater(ctx) || table.Validate(&assignment, ProtocolCooperative) == nil {
		return assignment, err
	}

	assignment, err = w.Assignor.Assign(withholdingLater(ctx, true), group)
	if err != nil {
		return Assignment{}, err
	}
	provider, err := UnitsOf(ctx, w.Assignor, group)
	if err != nil {
		return Assignment{}, err
	}
	withhold(table, &assignment, provider)
	return assignment, nil
}

// withholdingLater returns a context that says whether the caller of a
// cooperative assignor withholds in its place.
func withholdingLater(ctx context.Context, later bool) context.Context {
	if withholdsLater(ctx) == later {
		return ctx
	}
	return call.With(ctx, func(c *call.Call) { c.WithholdsLater = later })
}

func withholdsLater(ctx context.Context) bool { return call.From(ctx).WithholdsLater }
