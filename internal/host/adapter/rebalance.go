package adapter

import (
	"cmp"
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/internal/host/round"
)

// A Client gives a [Host] access to parts of the Kafka client that the client's
// assignor interface does not expose.
type Client struct {
	Context   context.Context // ends when the client closes
	Group     string
	Rack      string // the rack in the client's subscription
	Static    bool
	Member    func() (id string, generation int32) // nil if the client does not say
	Rebalance func()
	// Describe, if not nil, lets a follower judge an edit; see [edit.Watch].
	Describe func(context.Context) (*edit.Description, error)
}

// Attach lets the host start rebalances through c, also for a changed policy. A
// host without a client logs a warning when it needs a rebalance.
func (h *Host) Attach(c *Client) {
	h.client.Store(c)
	watch := h.NewWatch(c.Group, h.opts.Timeout)
	watch.Describe = c.Describe
	h.watch.Store(watch)
	go watch.Run(c.Context)
}

// NewWatch returns a watch on the host's policy for one group. The timeout is
// that of an assignment.
func (h *Host) NewWatch(group string, timeout time.Duration) *edit.Watch {
	return h.core.NewWatch(timeout, "group", group)
}

// Lead describes the result to a watch, which then calls rebalance when a new
// policy would move partitions.
func (r *Result) Lead(rebalance func()) *edit.Lead {
	return &edit.Lead{
		Decision: r.Decision,
		Next: func(context.Context) *round.Round {
			return &round.Round{Group: r.Next(r.join.Members)}
		},
		Rebalance: func(string) { rebalance() },
	}
}

// checkRestart starts a rebalance, or warns, if the member's first assignment
// may be based on outdated settings. The broker gives a restarted static member
// its old assignment without asking the leader.
func (h *Host) checkRestart(topics []string, userData []byte) {
	c, self := cmp.Or(h.client.Load(), &Client{}), h.description()
	changed := protocol.Contradicts(userData, topics, c.Rack, self) ||
		c.Static && protocol.Unconfirmed(userData, self) ||
		userData != nil && len(userData) == 0 && self.Conversion == protocol.ConversionAllowed

	switch {
	case !changed || h.name == protocol.StickyName:
	case c.Rebalance != nil:
		h.outdated.Store(true)
		c.Rebalance()
	default:
		h.Logger().Warn("this static member may have restarted with other labels, capacity, rack or topics; "+
			"they apply at the next rebalance", "assignor", h.name, "fix", h.opts.Fix)
	}
}

// followUp leaves an assignment to the watch, which applies edits and retries a
// failed assignor.
func (h *Host) followUp(r *Result) {
	switch c := h.client.Load(); {
	case c != nil:
		lead := r.Lead(c.Rebalance)
		lead.Recovered = c.Rebalance
		h.watch.Load().Assigned(lead)
	case len(r.Failures) > 0 && h.opts.Fix != "":
		h.Logger().Warn("the fallback's assignment stays until the next rebalance",
			"assignor", h.name, "fix", h.opts.Fix)
	}
}
