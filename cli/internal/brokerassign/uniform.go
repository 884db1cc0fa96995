package brokerassign

import (
	"cmp"
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// Uniform models the broker's default assignor. If all members subscribe to the
// same topics, it gives the same partition counts and number of moves as the
// broker. With different subscriptions, the broker balances topic by topic and
// breaks ties by topic id. Uniform does not know the ids, so in rare cases its
// result differs.
type Uniform struct{}

// Name returns the value of group.remote.assignor that selects this assignor.
func (Uniform) Name() string { return "uniform" }

// HostTraits implements [call.Describer].
func (Uniform) HostTraits() call.Traits { return call.Traits{RunsOnBroker: true} }

// Balance says that the assignor balances partition counts.
func (a Uniform) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that the broker computes.
func (Uniform) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	u := &uniform{owner: t.Unowned(), load: make([]int, len(t.Group.Members)), rank: hashOrder(t.Group.Members)}
	for p := range u.owner {
		if m := t.Keeper(p); m >= 0 {
			u.give(p, int32(m))
		}
	}
	var topics []topic
	same := true
	for n := range t.Group.Topics {
		if readers := t.Readers(n); len(readers) > 0 {
			topics = append(topics, topic{from: t.Base(n), to: t.Base(n + 1), readers: readers})
			same = same && len(readers) == len(u.load)
		}
	}
	if same && len(topics) > 0 {
		u.fillQuotas(topics)
	} else {
		u.balanceTopics(ctx, topics)
	}
	return t.Assignment(u.owner), ctx.Err()
}

// uniform is the state of one call of Assign.
type uniform struct {
	owner []int32 // each partition's owner, as a member index
	load  []int   // each member's partition count
	rank  []int   // each member's position in the broker's iteration order
}

// A topic is a range of partition numbers and the members that subscribe to it.
type topic struct {
	from, to int
	readers  []int32
}

// give moves a partition to a member, or to strategy.NoOwner.
func (u *uniform) give(partition int, member int32) {
	if old := u.owner[partition]; old >= 0 {
		u.load[old]--
	}
	u.owner[partition] = member
	if member >= 0 {
		u.load[member]++
	}
}

// hashOrder ranks members in the order in which Java's HashMap iterates over
// their ids. That order decides which members get an extra partition.
func hashOrder(members []strategy.Member) []int {
	buckets := 16
	for len(members) > buckets/4*3 {
		buckets *= 2
	}
	rank := make([]int, len(members))
	for i := range members {
		h := uint32(grouplog.Hash(members[i].ID))
		rank[i] = int((h^h>>16)&uint32(buckets-1))*len(members) + i
	}
	return rank
}

// fillQuotas assigns a group whose members all subscribe to the same topics.
func (u *uniform) fillQuotas(topics []topic) {
	members := slices.Clone(topics[0].readers)
	slices.SortFunc(members, func(a, b int32) int { return cmp.Compare(u.rank[a], u.rank[b]) })
	var partitions []int
	for _, t := range topics {
		for p := t.from; p < t.to; p++ {
			partitions = append(partitions, p)
		}
	}

	share, extras := len(partitions)/len(members), len(partitions)%len(members)
	quota := make([]int, len(members))
	for i, member := range members {
		quota[member] = share
		// Members that already have an extra partition keep it. The remaining
		// extras go to the last members.
		if extras > 0 && (u.load[member] > share || len(members)-i <= extras) {
			quota[member]++
			extras--
		}
	}

	// Unowned partitions are handed out first, then those that members hold
	// beyond their quota.
	free := slices.DeleteFunc(slices.Clone(partitions), func(p int) bool { return u.owner[p] >= 0 })
	for _, p := range slices.Backward(partitions) {
		if m := u.owner[p]; m >= 0 && u.load[m] > quota[m] {
			u.give(p, strategy.NoOwner)
			free = append(free, p)
		}
	}

	// The quotas add up to the number of partitions, so free cannot run out.
	for _, m := range members {
		for ; u.load[m] < quota[m]; free = free[1:] {
			u.give(free[0], m)
		}
	}
}

// maxPasses is the broker's limit on balancing passes over all topics.
const maxPasses = 16

// balanceTopics assigns a group whose members subscribe to different topics.
func (u *uniform) balanceTopics(ctx context.Context, topics []topic) {
	slices.SortStableFunc(topics, func(a, b topic) int { // most partitions per subscriber first
		return cmp.Or(cmp.Compare((b.to-b.from)*len(a.readers), (a.to-a.from)*len(b.readers)),
			cmp.Compare(len(a.readers), len(b.readers)))
	})
	for _, t := range topics {
		members := u.byLoad(t)
		for p := t.from; p < t.to && ctx.Err() == nil; p++ {
			if u.owner[p] < 0 {
				u.give(p, slices.MinFunc(members, u.compareLoads))
			}
		}
	}
	for pass, moved := 0, true; moved && pass < maxPasses; pass++ {
		moved = false
		for _, t := range topics {
			moved = u.level(ctx, t) || moved
		}
	}
}

// level moves a topic's partitions from its most loaded subscribers to its
// least loaded ones, and reports whether any moved.
func (u *uniform) level(ctx context.Context, t topic) (moved bool) {
	owned := map[int32][]int{}
	for p := t.from; p < t.to; p++ {
		owned[u.owner[p]] = append(owned[u.owner[p]], p)
	}
	members := u.byLoad(t)
	givers := slices.Clone(members)
	slices.Reverse(givers)
	for ctx.Err() == nil {
		givers = slices.DeleteFunc(givers, func(m int32) bool { return len(owned[m]) == 0 })
		if len(givers) == 0 {
			break
		}
		from, to := slices.MaxFunc(givers, u.compareLoads), slices.MinFunc(members, u.compareLoads)
		if u.load[from]-u.load[to] <= 1 {
			break
		}
		last := len(owned[from]) - 1
		u.give(owned[from][last], to)
		owned[from], moved = owned[from][:last], true
	}
	return moved
}

func (u *uniform) compareLoads(a, b int32) int { return cmp.Compare(u.load[a], u.load[b]) }

// byLoad returns a topic's subscribers, the least loaded first.
func (u *uniform) byLoad(t topic) []int32 {
	return slices.SortedFunc(slices.Values(t.readers), func(a, b int32) int {
		return cmp.Or(u.compareLoads(a, b), cmp.Compare(u.rank[a], u.rank[b]))
	})
}
