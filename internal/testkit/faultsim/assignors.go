package faultsim

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"

	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A customAssignor is an eager assignor whose name matches none of the Java
// client's assignors. It reads members' previous partitions from assignkit's
// own user data format.
type customAssignor struct{ strategy.Assignor }

func (o customAssignor) Name() string { return "own-" + o.Assignor.Name() }

// assignors holds the assignors that processes may offer, by name.
var assignors = func() map[string]strategy.Assignor {
	list := []strategy.Assignor{
		strategy.Cooperative(sticky.Assignor{}), sticky.Assignor{}, rangeassign.Assignor{Even: true},
		strategy.Cooperative(rangeassign.Assignor{Even: true}), customAssignor{sticky.Assignor{}},
	}
	for _, u := range userAssignors {
		list = append(list, u, strategy.Cooperative(u))
	}
	all := map[string]strategy.Assignor{}
	for _, a := range list {
		all[a.Name()] = a
	}
	return all
}()

// A userAssignor behaves as the assignors that users write, bugs included.
type userAssignor struct {
	name   string
	choose chooser
	within strategy.ConstraintsFunc // may be nil
	then   []strategy.Assignor      // its fallbacks
	// unit names the partitions that choose never gives to different members. It
	// may be nil.
	unit  func(strategy.TopicPartition) string
	limit int // the most partitions that a member may have; 0 for no limit

	repeats bool // the same group gives the same result, and never a failure
	// fail, if not nil, is called first in Assign if the number of members is even.
	fail             func(context.Context) error
	constraintsFails bool // and in Constraints
}

// A chooser returns each partition's owner.
type chooser func(t *strategy.Table, c strategy.Constraints, rng *rand.Rand) []int32

const userLimit = 3

var userAssignors = []*userAssignor{
	{name: "joins", choose: joined(inOrder), unit: number, repeats: true},
	{name: "joins-shuffled", choose: joined(shuffled), unit: number},
	{name: "shuffled", choose: dealt(shuffled)},
	{name: "rotates", choose: dealt(rotated)},
	{name: "restless", choose: restless},
	{name: "limits", choose: stickily, within: limited, limit: userLimit, repeats: true},
	{name: "limits-shuffled", choose: dealt(shuffled), within: limited, limit: userLimit},
	{name: "pairs", choose: stickily, within: inPairs, unit: pair, repeats: true},
	{name: "panics", choose: dealt(shuffled), fail: func(context.Context) error { panic("a bug") }},
	{
		name: "hangs", choose: stickily, within: limited, limit: userLimit, fail: hang,
		then: []strategy.Assignor{sticky.Assignor{}},
	},
	{name: "hangs-wholly", choose: stickily, within: limited, limit: userLimit, fail: hang, constraintsFails: true},
	{
		name: "hangs-with-fallback", choose: stickily, within: limited, limit: userLimit, fail: hang,
		constraintsFails: true, then: []strategy.Assignor{sticky.Assignor{Within: limited}},
	},
	{name: "breaks", choose: unconstrained(dealt(inOrder)), within: limited, limit: userLimit},
}

// userAssignorOf returns nil if the protocol name is another assignor's.
func userAssignorOf(name string) *userAssignor {
	u, _ := strategy.As[*userAssignor](assignors[name])
	return u
}

// rngKey is the context key of the assignors' source of chance.
type rngKey struct{}

func (u *userAssignor) Name() string { return u.name }

func (u *userAssignor) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err == nil && u.fail != nil && len(g.Members)%2 == 0 {
		err = u.fail(ctx)
	}
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		return strategy.Assignment{}, err
	}
	c := u.constraints(t)
	rng, _ := ctx.Value(rngKey{}).(*rand.Rand)
	return t.AssignmentWithin(u.choose(t, c, rng), c), nil
}

func (u *userAssignor) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	if u.constraintsFails && len(t.Group.Members)%2 == 0 {
		return strategy.Constraints{}, u.fail(ctx)
	}
	return u.constraints(t), nil
}

func (u *userAssignor) constraints(t *strategy.Table) strategy.Constraints {
	if u.within == nil {
		return strategy.Constraints{}
	}
	return u.within(t)
}

func hang(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// limited also reserves partition 0 for the members of the highest capacity, so
// that a new member can make an owner ineligible.
var limited = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	highest := int32(1)
	for _, m := range t.Group.Members {
		highest = max(highest, m.Capacity)
	}
	eligible := func(m, i int) bool {
		return t.Name(i).Partition > 0 || max(1, t.Group.Members[m].Capacity) == highest
	}
	return strategy.Constraints{Eligible: eligible, Limit: func(int) int { return userLimit }}
})

var inPairs = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	return strategy.Constraints{Together: func(i int) string { return pair(t.Name(i)) }}
})

func number(p strategy.TopicPartition) string { return strconv.Itoa(int(p.Partition)) }
func pair(p strategy.TopicPartition) string   { return p.Topic + strconv.Itoa(int(p.Partition/2)) }

// An order lists the members in the order in which they get partitions.
type order func(t *strategy.Table, rng *rand.Rand) []int

func inOrder(t *strategy.Table, _ *rand.Rand) []int {
	members := make([]int, len(t.Group.Members))
	for m := range members {
		members[m] = m
	}
	return members
}

// shuffled imitates a loop over a map.
func shuffled(t *strategy.Table, rng *rand.Rand) []int { return rng.Perm(len(t.Group.Members)) }

func rotated(t *strategy.Table, rng *rand.Rand) []int {
	members := inOrder(t, rng)
	by := int(t.Group.Generation) % len(members)
	return slices.Concat(members[by:], members[:by])
}

// joined gives partition n of all topics to one member that reads them all, or
// to none.
func joined(by order) chooser {
	return func(t *strategy.Table, _ strategy.Constraints, rng *rand.Rand) []int32 {
		readers := by(t, rng)
		for topic := range t.Group.Topics {
			all := t.Readers(topic)
			lacks := func(m int) bool { return len(all) > 0 && !slices.Contains(all, int32(m)) }
			readers = slices.DeleteFunc(readers, lacks)
		}
		owner := t.Unowned()
		for i := range owner {
			if topic, p := t.Locate(i); len(readers) > 0 && len(t.Readers(topic)) > 0 {
				owner[i] = int32(readers[int(p)%len(readers)])
			}
		}
		return owner
	}
}

// dealt deals the partitions out in turn, whoever owns them.
func dealt(by order) chooser {
	return func(t *strategy.Table, c strategy.Constraints, rng *rand.Rand) []int32 {
		members := by(t, rng)
		owner := t.Unowned()
		counts := map[int]int{}
		for i := range owner {
			topic, _ := t.Locate(i)
			for k := range members {
				m := members[(i+k)%len(members)]
				allowed := c.IsZero() || c.Eligible(m, i) && counts[m] < c.Limit(m)
				if allowed && slices.Contains(t.Readers(topic), int32(m)) {
					owner[i] = int32(m)
					counts[m]++
					break
				}
			}
		}
		return owner
	}
}

func unconstrained(choose chooser) chooser {
	return func(t *strategy.Table, _ strategy.Constraints, rng *rand.Rand) []int32 {
		return choose(t, strategy.Constraints{}, rng)
	}
}

func stickily(t *strategy.Table, c strategy.Constraints, _ *rand.Rand) []int32 {
	within := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints { return c })
	a, err := sticky.Assignor{Within: within}.Assign(context.Background(), t.Group)
	if err != nil {
		panic(err)
	}
	return t.Owners(&a)
}

// restless is sticky, but gives one partition to any of its readers.
func restless(t *strategy.Table, c strategy.Constraints, rng *rand.Rand) []int32 {
	owner := stickily(t, c, rng)
	if len(owner) == 0 {
		return owner
	}
	i := rng.IntN(len(owner))
	if topic, _ := t.Locate(i); owner[i] >= 0 {
		readers := t.Readers(topic)
		owner[i] = readers[rng.IntN(len(readers))]
	}
	return owner
}
