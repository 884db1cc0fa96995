package strategytest

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A variant returns an assignor with a mistake, or its correct twin.
type variant func(bug bool) strategy.Assignor

// either makes a variant of two constructors.
func either(faulty, twin func() strategy.Assignor) variant {
	return func(bug bool) strategy.Assignor {
		if bug {
			return faulty()
		}
		return twin()
	}
}

// instead makes a variant whose twin is good.
func instead(faulty func() strategy.Assignor) variant {
	return either(faulty, always(assignorFunc(good)))
}

// after makes a variant that spoils the result of good.
func after(spoil func(g *strategy.Group, a *strategy.Assignment)) variant {
	return instead(spoiled(spoil))
}

// before makes a variant that runs a step ahead of good.
func before(step func(ctx context.Context, g *strategy.Group, bug bool) error) variant {
	return func(bug bool) strategy.Assignor {
		return assignorFunc(func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
			if err := step(ctx, g, bug); err != nil {
				return strategy.Assignment{}, err
			}
			return good(ctx, g)
		})
	}
}

// changing makes a variant that changes its group, or only a copy.
func changing(change func(m *strategy.Member)) variant {
	return before(func(_ context.Context, g *strategy.Group, bug bool) error {
		if !bug {
			g = g.Clone()
		}
		for i := range g.Members {
			change(&g.Members[i])
		}
		return nil
	})
}

// function makes a variant of a function for strategy.Choose.
func function(choose func(c strategy.Choice, bug bool) *strategy.Member) variant {
	return func(bug bool) strategy.Assignor {
		return strategy.Choose("f", func(c strategy.Choice) *strategy.Member { return choose(c, bug) })
	}
}

// counting makes a variant of a function that counts its calls, or does not.
func counting(bug bool) strategy.Assignor {
	var calls atomic.Int64
	return strategy.Choose("f", func(c strategy.Choice) *strategy.Member {
		if bug && c.Owner == nil {
			return c.Members[int(calls.Add(1))%len(c.Members)]
		}
		return keepOrModulo(c)
	})
}

func modulo(c strategy.Choice) *strategy.Member { return c.Members[int(c.Partition)%len(c.Members)] }

func keepOrModulo(c strategy.Choice) *strategy.Member {
	if c.Owner != nil {
		return c.Owner
	}
	return modulo(c)
}

// fewest evens out the counts. The owner wins a tie.
func fewest(c strategy.Choice) *strategy.Member {
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return c.Count(a) - c.Count(b) })
	if c.Owner != nil && c.Count(c.Owner) == c.Count(least) {
		return c.Owner
	}
	return least
}

// byOwners makes an eager assignor of a function that fills in the owners.
func byOwners(fill func(t *strategy.Table, owner []int32)) assignorFunc {
	return func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		t, err := strategy.Tabulate(g)
		if err != nil {
			return strategy.Assignment{}, err
		}
		owner := t.Unowned()
		fill(t, owner)
		return t.AssignmentWithin(owner, strategy.Constraints{}), ctx.Err()
	}
}

// dealing makes an eager assignor of a function that picks among the readers.
func dealing(pick func(t *strategy.Table, i int, readers []int32) int32) assignorFunc {
	return byOwners(func(t *strategy.Table, owner []int32) {
		for i := range owner {
			topic, _ := t.Locate(i)
			if readers := t.Readers(topic); len(readers) > 0 {
				owner[i] = pick(t, i, readers)
			}
		}
	})
}

// byWeight deals out partitions. With the bug, it drops those that would take a
// member above the mean weight.
func byWeight(bug bool) strategy.Assignor {
	return dealing(func(t *strategy.Table, i int, readers []int32) int32 {
		topic, p := t.Locate(i)
		if weights := t.Group.Topics[topic].Weights; bug && len(weights) > 0 && weights[p] > 6.25 {
			return strategy.NoOwner
		}
		return readers[i%len(readers)]
	})
}

// constrained states constraints for an assignor.
type constrained struct {
	strategy.Assignor
	strategy.ConstraintsFunc
}

// goldOnly reserves a topic that only Options.Like has.
var goldOnly = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	return strategy.Constraints{Eligible: func(m, i int) bool {
		return t.Name(i).Topic != "payments" || t.Group.Members[m].Labels["tier"] == "gold"
	}}
})

// lightOnly states what the bug of byWeight does.
var lightOnly = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	return strategy.Constraints{Eligible: func(_, i int) bool {
		topic, p := t.Locate(i)
		weights := t.Group.Topics[topic].Weights
		return len(weights) == 0 || weights[p] <= 6.25
	}}
})

func atMost(n int) strategy.ConstraintsFunc {
	return func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Limit: func(int) int { return n }}
	}
}

var tiers = &strategy.Group{
	Topics:  []strategy.Topic{{Name: "orders", Partitions: 4}, {Name: "payments", Partitions: 4}},
	Members: []strategy.Member{{ID: "a", Labels: map[string]string{"tier": "gold"}}, {ID: "b"}},
}

var statefulSet = &strategy.Group{
	Topics:  []strategy.Topic{{Name: "orders", Partitions: 6}},
	Members: []strategy.Member{{ID: "pod-0", InstanceID: "pod-0"}, {ID: "pod-1", InstanceID: "pod-1"}},
}

// reading declares a label as its input.
type reading struct {
	strategy.Assignor
	label string
}

func (r reading) Inputs() []string { return []string{strategy.InputLabels + "." + r.label} }

// altering wraps an assignor, and then changes the owners of its result.
type altering struct {
	strategy.Assignor
	alter func(t *strategy.Table, owner []int32)
}

func (a altering) Unwrap() strategy.Assignor { return a.Assignor }

func (a altering) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	inner, err := a.Assignor.Assign(ctx, g)
	if err != nil {
		return inner, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return inner, err
	}

	owner := t.Owners(&inner)
	a.alter(t, owner)
	altered := t.AssignmentWithin(owner, strategy.Constraints{})

	// What the inner assignor has withheld stays so, unless it has an owner
	// now.
	for k, u := range altered.Unassigned {
		same := func(w strategy.Unassigned) bool { return w.Topic == u.Topic && w.Partition == u.Partition }
		if at := slices.IndexFunc(inner.Unassigned, same); at >= 0 {
			altered.Unassigned[k] = inner.Unassigned[at]
		}
	}
	return altered, nil
}

// rebuilding wraps an assignor, and keeps only the owners of its result.
type rebuilding struct{ strategy.Assignor }

func (r rebuilding) Unwrap() strategy.Assignor { return r.Assignor }

func (r rebuilding) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	inner, err := r.Assignor.Assign(ctx, g)
	if err != nil {
		return inner, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return inner, err
	}
	return t.Assignment(t.Owners(&inner)), nil
}

// pinFirst gives the first partition of the topic t to its last reader.
func pinFirst(t *strategy.Table, owner []int32) {
	topic, ok := t.Topic("t")
	if ok && t.Group.Topics[topic].Partitions > 0 && len(t.Readers(topic)) > 0 {
		owner[t.Base(topic)] = slices.Max(t.Readers(topic))
	}
}

// hashing gives each partition to the member with the highest hash.
func hashing(bug bool) strategy.Assignor {
	return dealing(func(t *strategy.Table, i int, readers []int32) int32 {
		score := func(m int32) int {
			name := t.Group.Members[m].InstanceID
			if bug || name == "" {
				name = t.Group.Members[m].ID
			}
			return int(crc32.ChecksumIEEE([]byte(strconv.Itoa(i*i) + name)))
		}
		return slices.MaxFunc(readers, func(a, b int32) int { return score(a) - score(b) })
	})
}

// pinning gives everything to one member, which it knows by its id or instance.
func pinning(c strategy.Choice, bug bool) *strategy.Member {
	for _, m := range c.Members {
		if bug && m.ID == "pod-1" || !bug && m.InstanceID == "pod-1" {
			return m
		}
	}
	return modulo(c)
}

// quotas fills up one member after the other. With the bug, each gets the quota
// that is rounded up.
func quotas(bug bool) strategy.Assignor {
	return dealing(func(t *strategy.Table, i int, readers []int32) int32 {
		if bug {
			quota := (t.Len() + len(readers) - 1) / len(readers)
			return readers[i/quota]
		}
		return readers[i*len(readers)/t.Len()]
	})
}

// working spends virtual time on the groups for which it gets a duration. With
// the bug, it ignores its context meanwhile.
func working(duration func(g testGroup) time.Duration) variant {
	return before(func(ctx context.Context, g *strategy.Group, bug bool) error {
		d := duration(testGroup{Group: g})
		if bug || d == 0 {
			time.Sleep(d)
			return nil
		}

		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

func ifLarge(d time.Duration) func(testGroup) time.Duration {
	return func(g testGroup) time.Duration {
		if g.large() {
			return d
		}
		return 0
	}
}

func inScaleOut(d time.Duration) func(testGroup) time.Duration {
	return func(g testGroup) time.Duration {
		if len(g.Members) > 400 {
			return d
		}
		return 0
	}
}

// A memory is what a member has learnt from its last assignment.
type memory struct {
	mu   sync.Mutex
	data []byte
	err  error
}

// remembering is an assignor whose leader sends each member a version byte and
// a count. Its hooks are functions, which may have a mistake.
type remembering struct {
	*memory
	learn func(r strategy.Received) ([]byte, error)
}

func (remembering) Name() string { return "remembering" }

func (remembering) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := good(ctx, g)
	a.UserData = map[string][]byte{}
	for id := range a.Members {
		a.UserData[id] = []byte{1, byte(a.Count(id))}
	}
	return a, err
}

func (r remembering) OnAssignment(received strategy.Received) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.data, r.err = r.learn(received)
}

func (r remembering) UserData([]string) ([]byte, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.data, r.err
}

// learn keeps the count, and ignores any other data.
func learn(r strategy.Received) ([]byte, error) {
	if len(r.UserData) != 2 || r.UserData[0] != 1 {
		return nil, nil
	}
	return []byte{r.UserData[1]}, nil
}

// learning makes a variant of remembering whose twin uses learn.
func learning(faulty func(strategy.Received) ([]byte, error)) variant {
	return func(bug bool) strategy.Assignor {
		if bug {
			return remembering{new(memory), faulty}
		}
		return remembering{new(memory), learn}
	}
}

// packageMemory is shared by all instances that have the bug.
var packageMemory memory

func sharing(bug bool) strategy.Assignor {
	if bug {
		return remembering{&packageMemory, learn}
	}
	return remembering{new(memory), learn}
}

var constantMemory memory

// sharingConstant keeps only the leader's version byte, which never changes.
func sharingConstant(bug bool) strategy.Assignor {
	version := func(r strategy.Received) ([]byte, error) { return r.UserData[:min(len(r.UserData), 1)], nil }
	if bug {
		return remembering{&constantMemory, version}
	}
	return remembering{new(memory), version}
}

// stamping is a correct assignor that sends the time, and is slow to learn.
type stamping struct {
	strategy.Assignor
	tick time.Duration
}

func (stamping) OnAssignment(strategy.Received) { time.Sleep(2 * time.Millisecond) }

func (s stamping) UserData([]string) ([]byte, error) {
	return time.Now().Truncate(s.tick).MarshalBinary()
}

// sending is an assignor with a function for its user data.
type sending struct {
	strategy.Assignor
	send func(topics []string) ([]byte, error)
}

func (s sending) UserData(topics []string) ([]byte, error) { return s.send(topics) }

func sends(send func(topics []string, bug bool) ([]byte, error)) variant {
	return func(bug bool) strategy.Assignor {
		return sending{assignorFunc(good), func(topics []string) ([]byte, error) { return send(topics, bug) }}
	}
}

// ticking is a correct assignor whose user data changes after every period-th
// call, as with a clock.
type ticking struct {
	strategy.Assignor
	period int32
	calls  *atomic.Int32
}

func (ticking) OnAssignment(strategy.Received) {}

func (t ticking) UserData([]string) ([]byte, error) {
	return fmt.Append(nil, t.calls.Add(1)/t.period), nil
}

var errStrange = errors.New("strange")
