package strategytest

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// withUnits adds a [strategy.UnitProvider] to an assignor.
type withUnits struct {
	strategy.Assignor
	unit func(t *strategy.Topic, partition int32) string
}

func (w withUnits) Unit(_ *strategy.Group, t *strategy.Topic, partition int32) string {
	return w.unit(t, partition)
}

func byNumber(_ *strategy.Topic, partition int32) string { return strconv.Itoa(int(partition)) }

// fillingGaps keeps owners, and deals the other partitions topic by topic.
var fillingGaps = dealing(func(t *strategy.Table, i int, readers []int32) int32 {
	if keeper := int32(t.Keeper(i)); slices.Contains(readers, keeper) {
		return keeper
	}
	return readers[int(t.Name(i).Partition)%len(readers)]
})

// joining gives equal partition numbers to one member, where one reads them all.
var joining = dealing(func(t *strategy.Table, i int, readers []int32) int32 {
	number := t.Name(i).Partition
	var whole []int32
	for m := range t.Group.Members {
		readsAll := true
		for n, topic := range t.Group.Topics {
			if number < topic.Partitions && len(t.Subscribers(n)) > 0 && !t.Subscribed(m, n) {
				readsAll = false
			}
		}
		if readsAll {
			whole = append(whole, int32(m))
		}
	}

	if len(whole) == 0 {
		whole = readers
	}
	return whole[int(number)%len(whole)]
})

// keepingHeads evens the members' totals. Each owner keeps the head of its
// sorted list.
var keepingHeads = byOwners(func(t *strategy.Table, owner []int32) {
	counts := make([]int, len(t.Group.Members))
	for i := range owner {
		if keeper := t.Keeper(i); keeper >= 0 && counts[keeper] < t.Len()/len(counts) {
			owner[i] = int32(keeper)
			counts[keeper]++
		}
	}

	for i := range owner {
		topic, _ := t.Locate(i)
		if readers := t.Readers(topic); owner[i] < 0 && len(readers) > 0 {
			owner[i] = slices.MinFunc(readers, func(a, b int32) int { return counts[a] - counts[b] })
			counts[owner[i]]++
		}
	}
})

// balancing adds a [strategy.Balancer] to keepingHeads.
type balancing func(t *strategy.Table) (strategy.Balance, error)

func (balancing) Name() string { return "broken" }

func (balancing) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return keepingHeads(ctx, g)
}

func (b balancing) Balance(_ context.Context, t *strategy.Table) (strategy.Balance, error) {
	return b(t)
}

// declaringBalance makes a variant whose twin declares a balance of partitions.
func declaringBalance(faulty balancing) variant {
	return either(always(faulty), always(strategy.WithBalance(keepingHeads, strategy.BalancesPartitions)))
}

// versioned adds a [strategy.Versioned] to an assignor, or is one's constraints.
type versioned struct {
	strategy.Assignor
	state func() (string, time.Time, error)
}

func (v versioned) PolicyVersion() (string, time.Time, error) { return v.state() }

func (versioned) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, nil
}

func firstVersion() (string, time.Time, error) { return "1", time.Time{}, nil }

// versioning makes a variant whose twin always has one version.
func versioning(faulty func() (string, time.Time, error)) variant {
	return either(always(versioned{assignorFunc(good), faulty}), always(versioned{assignorFunc(good), firstVersion}))
}

// needing adds a [strategy.InputUser] to good.
type needing func() []string

func (needing) Name() string       { return "broken" }
func (n needing) Inputs() []string { return n() }

func (needing) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return good(ctx, g)
}

func needsRack() []string { return []string{strategy.InputMemberRack} }

// swapping wraps a new assignor for each call, if it has the bug.
type swapping struct {
	strategy.Assignor
	bug bool
}

func (s swapping) Unwrap() strategy.Assignor {
	if s.bug {
		return &named{"broken"}
	}
	return s.Assignor
}

// failingAsPlugin returns an error as a plugin does for an assignment that its
// protocol cannot carry.
func failingAsPlugin(text string) variant {
	return before(func(_ context.Context, _ *strategy.Group, bug bool) error {
		if bug {
			return errors.New("plugin p: assign: " + text)
		}
		return nil
	})
}
