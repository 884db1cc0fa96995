package round

import (
	"context"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// NewSplit returns the units that a decision splits among members, for a
// warning. It returns none if seen has as many from the group's last rebalance.
//
// Only a rebalance's last round counts, and only if no assignor has failed. A
// failure has its own report, and the assignor may not respond.
func (r *Round) NewSplit(ctx context.Context, d *Decision, seen *diagnose.Splits) diagnose.Split {
	if d.By == nil || len(d.Failures) > 0 || d.Assignment.Withholds() || !diagnose.WantsSplitCheck(d.By) {
		return diagnose.Split{}
	}
	t, err := strategy.Tabulate(d.Group)
	if err != nil {
		return diagnose.Split{} // unreachable, as the assignor has accepted the group
	}

	find := func(ctx context.Context, t *strategy.Table) (diagnose.Split, error) {
		return diagnose.SplitOf(ctx, d.By, t, &d.Assignment)
	}
	split, err := ask(r.context(ctx), min(askTime, r.timeAfter(ctx, d)), t, find)
	if err != nil {
		r.warn("looking for split units failed", err)
		return diagnose.Split{}
	}
	return seen.Changed(d.Group, split)
}
