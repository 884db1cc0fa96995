package main

import (
	"context"
	"errors"
	"hash/crc32"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/assignkit/assignkit/strategy"
)

// withMistake returns an assignor with the named mistake, for "plugin test".
func withMistake(name string) strategy.Assignor {
	switch name {
	case "panics":
		return strategy.Choose(name, func(c strategy.Choice) *strategy.Member { return c.Members[c.Partition] })
	case "hashes":
		return strategy.Choose(name, highestHash)
	case "declines": // no mistake: a function may leave a partition unread
		return strategy.ChooseWithin(name, careless{}, func(c strategy.Choice) *strategy.Member {
			if c.Partition == 1 {
				return nil
			}
			return c.Members[int(c.Partition)%len(c.Members)]
		})
	case "twice":
		return repeating{dealer{name}}
	case "lopsided":
		first := func(c strategy.Choice) *strategy.Member { return c.Members[0] }
		return strategy.WithBalance(strategy.Choose(name, first), strategy.BalancesTopics)
	case "racks":
		return strategy.WithBalance(strategy.Choose(name, rackFirst), strategy.BalancesPartitions)
	case "hyphens":
		return strategy.Choose(name, forgettingHyphens)
	case "recalls":
		return &recalling{dealer: dealer{name}}
	case "holes":
		return dropping{dealer{name}}
	case "drops":
		return droppingWithin{dropping{dealer{name}}}
	case "reads":
		return readingFirstByte{dealer{name}}
	}
	return &failingUserData{dealer: dealer{name}}
}

func highestHash(c strategy.Choice) *strategy.Member {
	score := func(m *strategy.Member) int {
		return int(crc32.Update(uint32(c.Partition), crc32.IEEETable, []byte(m.ID)))
	}
	return slices.MaxFunc(c.Members, func(a, b *strategy.Member) int { return score(a) - score(b) })
}

// fewest evens out the counts. The owner wins a tie.
func fewest(c strategy.Choice) *strategy.Member {
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
	if c.Owner != nil && c.Count(c.Owner) == c.Count(least) {
		return c.Owner
	}
	return least
}

// rackFirst is even only without racks.
func rackFirst(c strategy.Choice) *strategy.Member {
	for _, topic := range c.Group.Topics {
		for _, m := range c.Members {
			if topic.Name == c.Topic && len(topic.Racks) > 0 && slices.Contains(topic.Racks[c.Partition], m.Rack) {
				return m
			}
		}
	}
	return fewest(c)
}

// forgettingHyphens is sticky only for topics without a hyphen.
func forgettingHyphens(c strategy.Choice) *strategy.Member {
	if strings.Contains(c.Topic, "-") {
		return c.Members[int(c.Partition)%len(c.Members)]
	}
	return fewest(c)
}

// recalling panics if a member of the generation before has left.
type recalling struct {
	dealer
	last atomic.Pointer[strategy.Group]
}

func (r *recalling) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	last := r.last.Swap(g.Clone())
	if last != nil && last.Generation+1 == g.Generation {
		for _, old := range last.Members {
			_ = g.Members[slices.IndexFunc(g.Members, func(m strategy.Member) bool { return m.ID == old.ID })]
		}
	}
	return r.dealer.Assign(ctx, g)
}

// repeating gives the first member's partitions to the second one too.
type repeating struct{ dealer }

func (r repeating) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := r.dealer.Assign(ctx, g)
	if err == nil && len(g.Members) > 1 {
		a.Members[g.Members[1].ID] = a.Members[g.Members[0].ID]
	}
	return a, err
}

// dropping leaves the group's first partition unread.
type dropping struct{ dealer }

func (d dropping) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	whole, err := d.dealer.Assign(ctx, g)
	if err != nil {
		return whole, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil || t.Len() == 0 {
		return whole, err
	}

	owner := t.Owners(&whole)
	owner[0] = strategy.NoOwner
	return t.AssignmentWithin(owner, strategy.Constraints{}), nil
}

// droppingWithin also states constraints, which do not explain that.
type droppingWithin struct{ dropping }

func (droppingWithin) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	return careless{}.Constraints(ctx, t)
}

// readingFirstByte panics on an assignment without user data.
type readingFirstByte struct{ dealer }

func (readingFirstByte) OnAssignment(r strategy.Received) { _ = r.UserData[0] }

// failingUserData has no user data once it has got an assignment.
type failingUserData struct {
	dealer
	assigned atomic.Bool
}

func (f *failingUserData) OnAssignment(strategy.Received) { f.assigned.Store(true) }

func (f *failingUserData) UserData([]string) ([]byte, error) {
	if f.assigned.Load() {
		return nil, errors.New("the state is not encoded")
	}
	return []byte("new"), nil
}
