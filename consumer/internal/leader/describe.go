package leader

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// Describe returns the group, if it is stable and uses h's assignor.
func (p *Planner) Describe(ctx context.Context, h *host.Host) (*edit.Description, error) {
	group, err := p.opts.Client.Members(ctx, false)
	switch {
	case err != nil && transport.Lasts(err):
		return nil, edit.ErrNoGroup
	case err != nil:
		return nil, err
	case group.Assignor != h.Name():
		return nil, errRebalancing
	}

	join := h.Format.DecodeJoin(group.Members)
	found, err := p.opts.Topics.Lookup(ctx, join.Topics)
	return &edit.Description{Group: join.DescribedGroup(p.opts.Group, found), Assigned: join.Assigned}, err
}

var errRebalancing = errors.New("the group is not stable")

// groupOf returns a described group, with the topics that this member knows.
func (p *Planner) groupOf(h *host.Host, group *groupclient.Description) *strategy.Group {
	join := h.Format.DecodeJoin(group.Members)
	return join.DescribedGroup(p.opts.Group, p.opts.Topics.Known(join.Topics))
}
