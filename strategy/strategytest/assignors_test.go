package strategytest

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// good is a correct assignor that spreads every topic over its subscribers. The
// broken assignors are based on it.
func good(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if err := ctx.Err(); err != nil {
		return strategy.Assignment{}, err
	}
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := t.Unowned()
	for n := range t.Group.Topics {
		subscribers := t.Subscribers(n)
		for i := t.Base(n); i < t.Base(n+1); i++ {
			if len(subscribers) > 0 {
				owner[i] = subscribers[(i-t.Base(n))%len(subscribers)]
			}
		}
	}

	// Copy the result: it may share memory with the group, and the broken
	// assignors modify it.
	a := t.Assignment(owner)
	return deepCopy(&a), nil
}

// assignorFunc is an assignor made of one function.
type assignorFunc func(context.Context, *strategy.Group) (strategy.Assignment, error)

func (f assignorFunc) Name() string { return "broken" }

func (f assignorFunc) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return f(ctx, g)
}

// named is a correct assignor with any name.
type named struct{ name string }

func (n named) Name() string { return n.name }
func (n named) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return good(ctx, g)
}

// closing counts the calls of Close.
type closing struct {
	strategy.Assignor
	closed *atomic.Int32
}

func (c closing) Close() error {
	c.closed.Add(1)
	return nil
}

// alternating is an assignor that gives all partitions alternately to the first
// and to the last member. It imitates an assignor that depends on map iteration
// order, except that consecutive results always differ.
type alternating struct{ calls atomic.Int32 }

func (*alternating) Name() string { return "alternating" }

func (a *alternating) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	members := slices.Clone(g.Canonical().Members)
	if a.calls.Add(1)%2 == 0 {
		slices.Reverse(members)
	}
	return memberOrder(ctx, &strategy.Group{Topics: g.Topics, Members: members})
}

// memberOrder gives each topic to the first subscriber listed.
func memberOrder(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	for _, m := range g.Members {
		a.Members[m.ID] = nil
	}

	for _, t := range g.Canonical().Topics {
		for _, m := range g.Members {
			if t.Partitions > 0 && slices.Contains(m.Topics, t.Name) {
				list := make([]int32, t.Partitions)
				for p := range list {
					list[p] = int32(p)
				}
				a.Members[m.ID] = append(a.Members[m.ID], strategy.TopicPartitions{Topic: t.Name, Partitions: list})
				break
			}
		}
	}
	return a, nil
}

// ignoringSubscriptions assigns as if every member subscribed to every topic.
func ignoringSubscriptions(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	all := g.Clone()
	for i := range all.Members {
		all.Members[i].Topics = nil
		for _, t := range all.Topics {
			all.Members[i].Topics = append(all.Members[i].Topics, t.Name)
		}
	}
	return good(ctx, all)
}

// leaveUnassigned adds a partition to Unassigned.
func leaveUnassigned(a *strategy.Assignment, topic string, partition int32, reason strategy.Reason) {
	a.Unassigned = append(a.Unassigned, strategy.Unassigned{Topic: topic, Partition: partition, Reason: reason})
}

// unassigning moves every assigned partition to Unassigned.
func unassigning(reason strategy.Reason) func() strategy.Assignor {
	return spoiled(func(g *strategy.Group, a *strategy.Assignment) {
		for id, list := range a.Members {
			for _, tp := range list {
				for _, p := range tp.Partitions {
					leaveUnassigned(a, tp.Topic, p, reason)
				}
			}
			a.Members[id] = nil
		}
	})
}

// limiting returns an assignor that gives every member at most one partition.
func limiting() strategy.Assignor {
	return spoiled(func(g *strategy.Group, a *strategy.Assignment) {
		for id, list := range a.Members {
			for k, tp := range list {
				for n, p := range tp.Partitions {
					if k > 0 || n > 0 {
						leaveUnassigned(a, tp.Topic, p, strategy.ReasonIneligible)
					}
				}
			}
			if len(list) > 0 {
				a.Members[id] = []strategy.TopicPartitions{{Topic: list[0].Topic, Partitions: list[0].Partitions[:1]}}
			}
		}

		// ReasonLimit is valid only if every member has a partition.
		for i := range a.Unassigned {
			if !slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return len(a.Members[m.ID]) == 0 }) {
				a.Unassigned[i].Reason = strategy.ReasonLimit
			}
		}
	})()
}

// capped gives each partition to the first eligible member that has fewer than
// two partitions.
func capped(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := t.Unowned()
	held := make([]int, len(t.Group.Members))
	var left []strategy.TopicPartition
	for n := range t.Group.Topics {
		readers := t.Readers(n)
		for i := t.Base(n); i < t.Base(n+1) && len(readers) > 0; i++ {
			k := slices.IndexFunc(readers, func(m int32) bool { return held[m] < 2 })
			if k < 0 {
				left = append(left, t.Name(i))
				continue
			}
			owner[i] = readers[k]
			held[readers[k]]++
		}
	}

	a := t.Assignment(owner)
	for _, p := range left {
		leaveUnassigned(&a, p.Topic, p.Partition, strategy.ReasonLimit)
	}
	return a, ctx.Err()
}

// rotating is an assignor that starts with a different member on each call.
type rotating struct{ calls atomic.Int32 }

func (r *rotating) Name() string { return "rotating" }

func (r *rotating) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	c := g.Canonical().Clone()
	for i := range c.Members {
		c.Members[i].InstanceID = fmt.Sprintf("%09d", (i+int(r.calls.Load()))%len(c.Members))
	}
	r.calls.Add(1)
	return good(ctx, c)
}

// recycling is an assignor that overwrites its previous assignment on each
// call.
type recycling struct {
	lock    sync.Mutex
	members map[string][]strategy.TopicPartitions
}

func (r *recycling) Name() string { return "recycling" }

func (r *recycling) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := good(ctx, g)
	if err != nil {
		return a, err
	}

	r.lock.Lock()
	defer r.lock.Unlock()
	for _, list := range r.members { // reuse the previous assignment's memory
		for _, tp := range list {
			clear(tp.Partitions)
		}
	}
	r.members = a.Members
	return a, nil
}

// scratch is an assignor that wrongly shares working memory between calls. It
// uses atomics, so that this package's concurrency check finds the bug and the
// race detector does not.
type scratch struct {
	group atomic.Pointer[strategy.Group]
}

func (s *scratch) Name() string { return "scratch" }

func (s *scratch) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	s.group.Store(g)
	for range 100 {
		runtime.Gosched()
	}
	return good(ctx, s.group.Load())
}

// hangTime outlasts every check. It is finite, as a bubble must end without
// blocked goroutines.
const hangTime = time.Hour

// hangs ignores its context and blocks. Use it only on virtual time.
func hangs(context.Context, *strategy.Group) (strategy.Assignment, error) {
	time.Sleep(hangTime)
	return strategy.Assignment{}, nil
}

// hangsIfDone hangs if it is called with a context that is already done.
func hangsIfDone(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	if ctx.Err() != nil {
		return hangs(ctx, g)
	}
	return good(context.WithoutCancel(ctx), g)
}

// neverSettling shifts all partitions to the next member every second
// generation, so the group never becomes stable.
func neverSettling(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	c := g.Canonical().Clone()
	for i := range c.Members {
		c.Members[i].InstanceID = fmt.Sprintf("%09d", (i+int(g.Generation)/2)%len(c.Members))
	}
	return good(ctx, c)
}

// withholdingForever never assigns the partitions that it withholds.
func withholdingForever(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	a := t.Assignment(t.Keepers())
	for i := range t.Len() {
		if topic, p := t.Locate(i); t.Keeper(i) == strategy.NoOwner && len(t.Subscribers(topic)) > 0 {
			leaveUnassigned(&a, t.Group.Topics[topic].Name, p, strategy.ReasonWithheld)
		}
	}
	return a, nil
}

// falselyCooperative is an assignor that declares the cooperative protocol
// without following it.
type falselyCooperative struct{ strategy.Assignor }

func (falselyCooperative) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

// uncheckedUserData is an assignor that reads user data without validating it,
// and panics if the data is truncated.
type uncheckedUserData struct{ strategy.Assignor }

func (u uncheckedUserData) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	for i := range g.Members {
		if data := g.Members[i].UserData; data != nil && g.Name == "group" && len(data) != 1 {
			_ = [4]byte(data)
		}
	}
	return u.Assignor.Assign(ctx, g)
}

func (uncheckedUserData) UserData([]string) ([]byte, error) { return []byte{1, 2, 3, 4}, nil }

// largeUserData sends a mebibyte of user data.
type largeUserData struct{ strategy.Assignor }

func (largeUserData) UserData([]string) ([]byte, error) { return make([]byte, 1<<20), nil }

// wrongExplainer is an assignor whose explanations do not match its
// assignments.
type wrongExplainer struct{ assignorFunc }

func (wrongExplainer) Explain(
	_ context.Context, g *strategy.Group, _ *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	empty := &strategy.Assignment{Members: map[string][]strategy.TopicPartitions{}}
	return strategy.Derive(g, empty, of, strategy.Terms{Assignor: "lying"})
}
