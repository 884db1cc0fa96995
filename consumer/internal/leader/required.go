package leader

import (
	"context"
	"reflect"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A requirement is the members that the constraints of one group need.
type requirement struct {
	group   *groupclient.Description
	members int
	at      time.Time
}

// requirementLife is how long a requirement holds for an unchanged group. An
// edited policy causes no rebalance if it keeps the assignment.
const requirementLife = 15 * time.Second

// Required returns how many members the constraints of the group's assignor
// need, or 0 if it has none. During a rebalance, and if the constraints cannot
// be read, it returns its previous result. Any member may call it.
func (p *Planner) Required(ctx context.Context, group *groupclient.Description) int {
	last := p.required.Load()
	if last == nil {
		last = &requirement{}
	}
	chain := p.assignors[group.Assignor]
	if chain == nil || time.Since(last.at) < requirementLife && reflect.DeepEqual(group, last.group) {
		return last.members
	}

	next := &requirement{group: group, members: last.members, at: time.Now()}
	p.opts.guard("reading the constraints for the members needed", group.Assignor, func() error {
		members, err := p.require(p.watches[group.Assignor].Pin(ctx), chain.First, group)
		if err == nil {
			next.members = members
		}
		return err
	})
	p.required.Store(next)
	return next.members
}

func (p *Planner) require(ctx context.Context, a strategy.Assignor, group *groupclient.Description) (int, error) {
	if strategy.ConstrainerOf(a) == nil {
		return 0, nil
	}

	t, err := strategy.Tabulate(p.groupOf(group))
	if err != nil {
		return 0, err
	}
	within, err := policy.ConstraintsOf(ctx, a, t)
	if err != nil || within.IsZero() {
		return 0, err
	}
	return workload.Required(t, within), nil
}
