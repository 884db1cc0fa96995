package rangeassign_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// The naive implementation assigns rack-local partitions first, keeping topics
// co-partitioned. It then assigns the remaining partitions.
func TestRacksMatchNaiveImplementation(t *testing.T) {
	random := rand.New(rand.NewPCG(881, 0))
	changedByRacks := 0
	for range 5000 {
		g := rackGroup(random)
		naive := strategy.Assignment{Members: naiveAssignment(g)}

		a := assign(t, rangeassign.Assignor{Even: true}, g)

		got := string(groupjson.AppendAssignment(nil, &a))
		if want := string(groupjson.AppendAssignment(nil, &naive)); got != want {
			t.Fatalf("Assign(%s)\ngot  %s\nwant %s", groupjson.AppendGroup(nil, g), got, want)
		}

		// The comparison shows little unless racks often change the result.
		for i := range g.Members {
			g.Members[i].Rack = ""
		}
		plain := assign(t, rangeassign.Assignor{Even: true}, g)
		if got != string(groupjson.AppendAssignment(nil, &plain)) {
			changedByRacks++
		}
	}

	if changedByRacks < 1000 {
		t.Errorf("racks change %d assignments, want at least 1000", changedByRacks)
	}
}

// rackGroup draws a group in which most topics and members have racks.
func rackGroup(random *rand.Rand) *strategy.Group {
	racks := []string{"a", "b", "c", "d"}[:1+random.IntN(4)]
	g := &strategy.Group{}

	for n := range 1 + random.IntN(4) {
		topic := strategy.Topic{Name: fmt.Sprint("t", n), Partitions: int32(random.IntN(3) * 4)}
		if random.IntN(6) > 0 {
			for range topic.Partitions {
				var of []string
				for range random.IntN(4) {
					of = append(of, racks[random.IntN(len(racks))])
				}
				topic.Racks = append(topic.Racks, of)
			}
		}
		g.Topics = append(g.Topics, topic)
	}

	for m := range 1 + random.IntN(6) {
		member := strategy.Member{ID: fmt.Sprint("m", m)}
		if random.IntN(5) > 0 {
			member.Rack = append(racks, "elsewhere")[random.IntN(len(racks)+1)]
		}
		for n := range g.Topics {
			if random.IntN(6) > 0 {
				member.Topics = append(member.Topics, g.Topics[n].Name)
			}
		}
		g.Members = append(g.Members, member)
	}
	return g
}

// quota tracks how many more partitions of one topic each member may get.
type quota struct {
	has         map[string]int
	size, extra int
}

func (q *quota) room(id string) int {
	if q.extra > 0 {
		return max(0, q.size+1-q.has[id])
	}
	return max(0, q.size-q.has[id])
}

func (q *quota) give(id string) {
	q.has[id]++
	if q.has[id] > q.size {
		q.extra--
	}
}

func naiveAssignment(g *strategy.Group) map[string][]strategy.TopicPartitions {
	subscribers := make([][]*strategy.Member, len(g.Topics))
	quotas := make([]*quota, len(g.Topics))
	owners := make([][]string, len(g.Topics))
	rackAware := make([]bool, len(g.Topics))
	for n := range g.Topics {
		topic := &g.Topics[n]
		for i := range g.Members {
			if slices.Contains(g.Members[i].Topics, topic.Name) {
				subscribers[n] = append(subscribers[n], &g.Members[i])
			}
		}
		readers := max(1, len(subscribers[n]))
		partitions := int(topic.Partitions)
		quotas[n] = &quota{has: map[string]int{}, size: partitions / readers, extra: partitions % readers}
		owners[n] = make([]string, topic.Partitions)
		rackAware[n] = racksMatter(topic, subscribers[n])
	}

	matches := func(n, p int, m *strategy.Member) bool {
		return m.Rack == "" || len(g.Topics[n].Racks) > 0 && slices.Contains(g.Topics[n].Racks[p], m.Rack)
	}
	if slices.Contains(rackAware, true) {
		done := make([]bool, len(g.Topics))
		for n := range g.Topics {
			if done[n] {
				continue
			}

			var alike []int
			for k := range g.Topics {
				if g.Topics[k].Partitions == g.Topics[n].Partitions && slices.Equal(subscribers[k], subscribers[n]) {
					alike = append(alike, k)
					done[k] = true
				}
			}

			switch {
			case len(alike) > 1: // co-partitioned topics get the same owners
				for p := range owners[n] {
					for _, m := range subscribers[n] {
						misses := slices.ContainsFunc(alike, func(k int) bool { return !matches(k, p, m) })
						if quotas[n].room(m.ID) == 0 || misses {
							continue
						}
						for _, k := range alike {
							owners[k][p] = m.ID
							quotas[k].give(m.ID)
						}
						break
					}
				}
			case rackAware[n]:
				local := func(p int, m *strategy.Member) bool { return matches(n, p, m) }
				deal(owners[n], quotas[n], subscribers[n], local)
			}
		}
	}

	answer := map[string][]strategy.TopicPartitions{}
	for i := range g.Members {
		answer[g.Members[i].ID] = nil
	}
	for n := range g.Topics {
		deal(owners[n], quotas[n], subscribers[n], func(int, *strategy.Member) bool { return true })
		for p, id := range owners[n] {
			if id != "" {
				one := strategy.TopicPartitions{Topic: g.Topics[n].Name, Partitions: []int32{int32(p)}}
				answer[id] = append(answer[id], one)
			}
		}
	}
	return answer
}

// deal gives each member in turn the lowest unassigned partitions for which it
// is eligible, up to its quota.
func deal(owners []string, q *quota, members []*strategy.Member, eligible func(p int, m *strategy.Member) bool) {
	for _, m := range members {
		room := q.room(m.ID)
		for p := range owners {
			if room > 0 && owners[p] == "" && eligible(p, m) {
				owners[p] = m.ID
				q.give(m.ID)
				room--
			}
		}
	}
}

// racksMatter reports whether a topic's partitions have different sets of
// racks, and some subscriber is in one of those racks.
func racksMatter(topic *strategy.Topic, members []*strategy.Member) bool {
	var all []string
	for _, racks := range topic.Racks {
		all = append(all, racks...)
	}
	slices.Sort(all)
	all = slices.Compact(all)

	nearReplica := func(m *strategy.Member) bool { return m.Rack != "" && slices.Contains(all, m.Rack) }
	if !slices.ContainsFunc(members, nearReplica) {
		return false
	}
	return slices.ContainsFunc(topic.Racks, func(racks []string) bool {
		return slices.ContainsFunc(all, func(rack string) bool { return !slices.Contains(racks, rack) })
	})
}
