package strategytest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// racksFirst gives partitions to members in their racks, and evens out with the
// rest. With the bug, every member may first fill the quota that is rounded up.
func racksFirst(bug bool) strategy.Assignor {
	return strategy.WithBalance(byOwners(func(t *strategy.Table, owner []int32) {
		counts := make([]int, len(t.Group.Members))
		quota := t.Len() / max(len(counts), 1)
		if bug && quota*len(counts) < t.Len() {
			quota++
		}

		for _, local := range []bool{true, false} {
			for i := range owner {
				topic, p := t.Locate(i)
				racks := t.Group.Topics[topic].Racks
				readers := slices.DeleteFunc(slices.Clone(t.Readers(topic)), func(m int32) bool {
					near := len(racks) > 0 && slices.Contains(racks[p], t.Group.Members[m].Rack)
					return local && (!near || counts[m] >= quota)
				})
				if owner[i] < 0 && len(readers) > 0 {
					owner[i] = slices.MinFunc(readers, func(a, b int32) int { return counts[a] - counts[b] })
					counts[owner[i]]++
				}
			}
		}
	}), strategy.BalancesPartitions)
}

// byCapacity is the greedy choice of a new plugin's template. With the bug, it
// only counts partitions.
func byCapacity(c strategy.Choice, bug bool) *strategy.Member {
	if bug {
		return fewest(c)
	}

	load := func(m *strategy.Member) float64 { return float64(c.Count(m)+1) / float64(m.Capacity) }
	least := slices.MinFunc(c.Members, func(a, b *strategy.Member) int { return cmp.Compare(load(a), load(b)) })
	if c.Owner != nil && load(c.Owner) <= load(least) {
		return c.Owner
	}
	return least
}

// lookUp finds members by their ids. With the bug, it panics if one is gone.
func lookUp(g *strategy.Group, ids []string, bug bool) {
	for _, id := range ids {
		at := slices.IndexFunc(g.Members, func(m strategy.Member) bool { return m.ID == id })
		if bug || at >= 0 {
			_ = g.Members[at]
		}
	}
}

func idsOf(g *strategy.Group) []string {
	var ids []string
	for _, m := range g.Canonical().Members {
		ids = append(ids, m.ID)
	}
	return ids
}

// recalling looks up the members of the generation before.
func recalling(bug bool) strategy.Assignor {
	var mu sync.Mutex
	last := &strategy.Group{}
	return before(func(_ context.Context, g *strategy.Group, bug bool) error {
		mu.Lock()
		defer mu.Unlock()
		previous := last
		last = g.Clone()
		if g.Generation == previous.Generation+1 && g.Leader == previous.Leader {
			lookUp(g, idsOf(previous), bug)
		}
		return nil
	})(bug)
}

// bySeniority deals partitions. With the bug, it orders the members by when
// this instance first saw them.
func bySeniority(bug bool) strategy.Assignor {
	var mu sync.Mutex
	first := map[string]int32{} // the generation in which each member was first seen
	return dealing(func(t *strategy.Table, i int, readers []int32) int32 {
		mu.Lock()
		defer mu.Unlock()
		for _, m := range t.Group.Members {
			first[m.ID] = cmp.Or(first[m.ID], t.Group.Generation)
		}

		ordered := slices.Clone(readers)
		if bug {
			slices.SortStableFunc(ordered, func(a, b int32) int {
				return cmp.Compare(first[t.Group.Members[a].ID], first[t.Group.Members[b].ID])
			})
		}
		return ordered[i%len(ordered)]
	})
}

// hooked adds the hooks of remembering to another assignor.
type hooked struct {
	remembering
	assign assignorFunc
}

func (h hooked) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return h.assign(ctx, g)
}

// sendingMembers tells each member who was in the group, and looks those up in
// the next generation.
func sendingMembers(bug bool) strategy.Assignor {
	echo := func(r strategy.Received) ([]byte, error) { return bytes.Clone(r.UserData), nil }
	assign := func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		for _, m := range g.Members {
			if ids, ok := strings.CutPrefix(string(m.UserData), fmt.Sprint(g.Generation-1, ":")); ok {
				lookUp(g, strings.Split(ids, ","), bug)
			}
		}

		a, err := good(ctx, g)
		a.UserData = map[string][]byte{}
		for id := range a.Members {
			a.UserData[id] = fmt.Append(nil, g.Generation, ":", strings.Join(idsOf(g), ","))
		}
		return a, err
	}
	return hooked{remembering{new(memory), echo}, assign}
}

// joinNames writes partitions as "topic-number".
func joinNames(partitions []strategy.TopicPartitions) string {
	var names []string
	for _, p := range partitionlist.Flatten(partitions) {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	return strings.Join(names, ",")
}

// stickyByNames is sticky, by the claims that it reads from each member's names
// of partitions. With the bug, it splits a name at its first hyphen.
func stickyByNames(names func(m *strategy.Member) string, bug bool) assignorFunc {
	return func(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
		g = g.Canonical().Clone()
		for i := range g.Members {
			member := &g.Members[i]
			text := names(member)
			member.Owned = nil
			for name := range strings.SplitSeq(text, ",") {
				topic, number, _ := strings.CutLast(name, "-")
				if bug {
					topic, number, _ = strings.Cut(name, "-")
				}
				if partition, err := strconv.ParseInt(number, 10, 32); err == nil {
					own(member, topic, int32(partition))
				}
			}
		}
		return sticky.Assignor{}.Assign(ctx, g)
	}
}

func splittingClaims(bug bool) strategy.Assignor {
	return stickyByNames(func(m *strategy.Member) string { return joinNames(m.Owned) }, bug)
}

func splittingUserData(bug bool) strategy.Assignor {
	keep := func(r strategy.Received) ([]byte, error) { return []byte(joinNames(r.Partitions)), nil }
	names := func(m *strategy.Member) string { return string(m.UserData) }
	return hooked{remembering{new(memory), keep}, stickyByNames(names, bug)}
}
