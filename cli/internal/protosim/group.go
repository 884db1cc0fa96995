package protosim

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A Group is a consumer group that lives under one protocol. It is not safe for concurrent use.
type Group struct {
	simulator simulator
}

// A simulator applies changes to a group under one protocol. Its first change
// is the start, in which all members join a new group.
type simulator interface {
	// apply has a change happen and lets time pass until the group has settled.
	apply(ctx context.Context, c *Change) (Cost, error)
	// owned is who has what, members in order of their ids.
	owned() []strategy.Member
}

// Errors that [Group.Apply] and [Failover] wrap.
var (
	ErrChange    = errors.New("protosim: invalid change")
	ErrNoPhase   = errors.New("protosim: the rebalance does not reach this phase")
	ErrUnsettled = errors.New("the group did not become stable within the simulation's limit (the timings conflict, " +
		"or the assignor keeps moving partitions)")
)

// New returns a group in which nobody is. An assignor decides who gets what, asked as the group's leader would; [ZooKeeper] and [Consumer]
// take only those that they have themselves.
func New(cfg Config, topics []strategy.Topic, a strategy.Assignor) (*Group, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	switch cfg.Protocol {
	case Eager, Cooperative, HandOver:
		if a, err = suited(cfg.Protocol, a); err != nil {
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

// Apply has a change happen and returns what it has cost. The error is ctx's, the assignor's, or that of a change that cannot be: a
// member that is there already, or is not there.
func (g *Group) Apply(ctx context.Context, c Change) (Cost, error) { return g.simulator.apply(ctx, &c) }

// Owned returns who has what, as members would claim it, in the order of their ids.
func (g *Group) Owned() []strategy.Member { return g.simulator.owned() }
