package leader

import (
	"cmp"
	"context"
	"reflect"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/round"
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
	last := cmp.Or(p.required.Load(), &requirement{})
	h := p.opts.Member.Host(group.Assignor)
	if h == nil || time.Since(last.at) < requirementLife && reflect.DeepEqual(group, last.group) {
		return last.members
	}

	next := &requirement{group: group, members: last.members, at: time.Now()}
	h.Guard("reading the constraints for the members needed", func() error {
		members, err := p.require(h.Watch().Pin(h.Chain.Context(ctx)), h, group)
		if err == nil {
			next.members = members
		}
		return err
	})
	p.required.Store(next)
	return next.members
}

func (p *Planner) require(ctx context.Context, h *host.Host, group *groupclient.Description) (int, error) {
	a := h.Chain.Root().First
	if strategy.ConstrainerOf(a) == nil {
		return 0, nil
	}

	t, err := strategy.Tabulate(p.groupOf(h, group))
	if err != nil {
		return 0, err
	}
	within, err := round.ConstraintsOf(ctx, a, t)
	if err != nil || within.IsZero() {
		return 0, err
	}
	return workload.Required(t, within), nil
}
