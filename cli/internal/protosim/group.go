package protosim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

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
	default:
		return &Group{newServer(cfg, topics, a)}, nil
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

// A Change is a set of simultaneous events in a group. A joining member's Owned
// field is used only if the group is empty.
type Change struct {
	Join  []strategy.Member
	Set   []strategy.Member // new metadata for existing members
	Leave []string          // ids of members that send LeaveGroup
	Crash []string          // ids of members that stop without LeaveGroup
	// Topics replaces the list of topics, unless it is nil.
	Topics []strategy.Topic
}

// check rejects unknown and duplicate members. The callback reports whether an
// id is in the group.
func (c *Change) check(has func(id string) bool) error {
	gone := slices.Concat(c.Leave, c.Crash)
	for _, id := range gone {
		if !has(id) {
			return fmt.Errorf("%w: cannot remove unknown member %q", ErrChange, id)
		}
	}
	for i := range c.Set {
		if id := c.Set[i].ID; !has(id) || slices.Contains(gone, id) {
			return fmt.Errorf("%w: cannot change unknown member %q", ErrChange, id)
		}
	}
	seen := map[string]bool{}
	for i := range c.Join {
		id := c.Join[i].ID
		if seen[id] || has(id) && !slices.Contains(gone, id) {
			return fmt.Errorf("%w: member %q already exists", ErrChange, id)
		}
		seen[id] = true
	}
	return nil
}

// claims reports whether any joining member already owns partitions, which
// means that the change describes a running group.
func (c *Change) claims() bool {
	return slices.ContainsFunc(c.Join, func(m strategy.Member) bool { return len(m.Owned) > 0 })
}

// owners determines one owner per partition from the joining members' Owned
// fields.
func (c *Change) owners(topics []strategy.Topic) (*strategy.Table, error) {
	group := &strategy.Group{Name: groupName, Topics: topics, Members: slices.Clone(c.Join)}
	slices.SortFunc(group.Members, func(a, b strategy.Member) int { return a.Compare(&b) })
	return strategy.Tabulate(group)
}

// A Cost measures one change, from its start until the group is stable.
type Cost struct {
	// Rounds is the number of generations, or of group epochs under [Consumer].
	// Under [ZooKeeper], it is the most attempts that any member made.
	Rounds int
	Settle time.Duration // time until the group was stable and processing again

	LongestGap time.Duration           // longest time that a partition went unprocessed
	Longest    strategy.TopicPartition // the partition with LongestGap; in a tie, the first in sort order
	Unowned    time.Duration           // unprocessed time, summed over partitions
	Double     time.Duration           // time with two active owners, summed over partitions

	Disturbed int // members that stopped consuming a partition, even if they got it back
	Requests  int // requests or ZooKeeper operations, except routine heartbeats

	// GaveUp counts members that ran out of retries. Orphaned counts subscribed
	// partitions that end without an owner. Both fields are set only under the
	// [ZooKeeper] protocol.
	GaveUp, Orphaned int
}
