package protosim

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A Group is a simulated consumer group that uses one rebalance protocol. It is
// not safe for concurrent use.
type Group struct {
	simulator simulator
}

// A simulator applies changes to a group under one protocol. In the first
// change, all members join a new group.
type simulator interface {
	// apply starts a change and advances the clock until the group is stable.
	apply(ctx context.Context, c *Change) (Cost, error)
}

// Errors that [Group.Apply] and [Failover] wrap.
var (
	ErrChange    = errors.New("protosim: invalid change")
	ErrNoPhase   = errors.New("protosim: the rebalance does not reach this phase")
	ErrUnsettled = errors.New("the group did not become stable within the simulation's limit (the timings conflict, " +
		"or the assignor keeps moving partitions)")
)

// New returns an empty group. Under a classic protocol, the leader runs the
// given assignor. [Consumer] uses the closest broker-side assignor, and
// [ZooKeeper] ignores the assignor.
func New(cfg Config, topics []strategy.Topic, a strategy.Assignor) (*Group, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	switch cfg.Protocol {
	case Eager, Cooperative, HandOver:
		a, err = adaptAssignor(cfg.Protocol, a)
		if err != nil {
			return nil, err
		}
		return &Group{newClassic(cfg, topics, a)}, nil
	case ZooKeeper:
		return &Group{newRegistry(cfg, topics)}, nil
	case Consumer:
		return &Group{newServer(cfg, topics, a)}, nil
	default:
		return nil, fmt.Errorf("%w: no protocol %q", ErrConfig, cfg.Protocol)
	}
}

// Apply simulates a change and returns its cost. It fails if ctx ends, the
// assignor fails, the change is invalid or the group never becomes stable.
func (g *Group) Apply(ctx context.Context, c Change) (Cost, error) { return g.simulator.apply(ctx, &c) }

// Close closes the assignors that were created for the members.
func (g *Group) Close(ctx context.Context) {
	if c, ok := g.simulator.(*classic); ok {
		c.hooks.Close(ctx)
	}
}
