package demo

import (
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A group is one strategy's. Its members tell it what they do, on goroutines of theirs.
type group struct {
	name, spec string
	topics     []strategy.Topic
	base       map[string]int // number of the first partition of each topic

	mu         sync.Mutex
	members    []*member       // those that leave or were killed included until the group is at rest without them
	buried     []*member       // the group is at rest without them, and they may run still
	owners     []*member       // of partitions
	was        []*member       // owners when the change began
	at         []time.Time     // when a record was processed last
	next       []int64         // offsets behind what was processed
	gaps       []time.Duration // the longest of each partition since the change began
	generation int32           // the last that a member has been in
	decided    int32           // generation of decision
	decision   *consumer.Decision
	records    int64
	repeated   int64

	// Of the loop alone:
	began int32     // generation when the change began
	calm  time.Time // since when all is as decided; zero if it is not
}

func newGroup(name, spec string, topics []strategy.Topic) *group {
	g := &group{name: name, spec: spec, topics: topics, base: map[string]int{}, generation: strategy.NoGeneration, decided: strategy.NoGeneration}
	n := 0
	for i := range topics {
		g.base[topics[i].Name] = n
		n += int(topics[i].Partitions)
	}
	g.owners, g.was, g.at, g.gaps, g.next = make([]*member, n), make([]*member, n), make([]time.Time, n), make([]time.Duration, n), make([]int64, n)
	return g
}

func (g *group) topicNames() []string {
	names := make([]string, len(g.topics))
	for i := range g.topics {
		names[i] = g.topics[i].Name
	}
	return names
}

// processed notes a record.
func (g *group) processed(topic string, partition int32, offset int64, now time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.base[topic] + int(partition)
	if !g.at[p].IsZero() {
		g.gaps[p] = max(g.gaps[p], now.Sub(g.at[p]))
	}
	g.at[p] = now
	g.records++
	if offset < g.next[p] {
		g.repeated++
	}
	g.next[p] = max(g.next[p], offset+1)
}

func (g *group) assigned(m *member, list []strategy.TopicPartitions) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range list {
		for _, p := range tp.Partitions {
			g.owners[g.base[tp.Topic]+int(p)] = m
		}
	}
}

func (g *group) removed(m *member, list []strategy.TopicPartitions) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range list {
		for _, p := range tp.Partitions {
			if i := g.base[tp.Topic] + int(p); g.owners[i] == m {
				g.owners[i] = nil
			}
		}
	}
}

// change begins a new one: gaps and moves are counted from here.
func (g *group) change() {
	g.mu.Lock()
	defer g.mu.Unlock()
	copy(g.was, g.owners)
	clear(g.gaps)
	g.began, g.calm = g.generation, time.Time{}
}

// find returns the member of that name, nil if there is none.
func (g *group) find(name string) *member {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.name == name {
			return m
		}
	}
	return nil
}

// bury takes out members that are gone. It is for groups at rest: until then their partitions are theirs.
func (g *group) bury() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.going() {
			m.link.mend() // who was killed finds out that it is in the group no more, and ends
			g.buried = append(g.buried, m)
		}
	}
	g.members = slices.DeleteFunc(g.members, (*member).going)
	g.buried = slices.DeleteFunc(g.buried, (*member).over)
}

// over says whether the member does not run any more.
func (m *member) over() bool {
	select {
	case <-m.ended:
		return true
	default:
		return false
	}
}

// going is called with the group's mutex held.
func (m *member) going() bool { return m.leaves || m.gone.Load() }

// atRest says whether the change is over: all members that stay are in one generation, with what was decided for it, and every partition has been read since.
func (g *group) atRest(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.asDecided() {
		g.calm = time.Time{}
		return false
	}
	if g.calm.IsZero() {
		g.calm = now
	}
	for i, o := range g.owners {
		if o != nil && !g.at[i].After(g.calm) {
			return false
		}
	}
	return true
}

// asDecided is called with the mutex held.
func (g *group) asDecided() bool {
	if g.decision == nil || g.decided != g.generation || g.decision.Assignment == nil || g.decision.Group == nil || g.decision.Assignment.Withholds() {
		return false
	}
	byID := map[string]*member{}
	for _, m := range g.members {
		if m.going() {
			if !m.gone.Load() && !m.over() {
				return false
			}
			continue
		}
		if m.balancing || m.generation != g.generation {
			return false
		}
		byID[m.id] = m
	}
	if len(g.decision.Group.Members) != len(byID) {
		return false
	}
	wanted := make([]*member, len(g.owners))
	for id, list := range g.decision.Assignment.Members {
		m := byID[id]
		if m == nil {
			return false
		}
		for _, tp := range list {
			for _, p := range tp.Partitions {
				wanted[g.base[tp.Topic]+int(p)] = m
			}
		}
	}
	return slices.Equal(wanted, g.owners)
}

// has returns what each of the members has that stay, by name.
func (g *group) has() map[string][]strategy.TopicPartitions {
	g.mu.Lock()
	defer g.mu.Unlock()
	out := map[string][]strategy.TopicPartitions{}
	for _, m := range g.members {
		if !m.going() {
			out[m.name] = nil
		}
	}
	for i := range g.topics {
		t := &g.topics[i]
		for p := range t.Partitions {
			o := g.owners[g.base[t.Name]+int(p)]
			if o == nil || o.going() {
				continue
			}
			list := out[o.name]
			if n := len(list); n == 0 || list[n-1].Topic != t.Name {
				list = append(list, strategy.TopicPartitions{Topic: t.Name})
			}
			last := &list[len(list)-1]
			last.Partitions = append(last.Partitions, p)
			out[o.name] = list
		}
	}
	return out
}

// gap is the longest of a partition since the change began, counting what lasts still.
func (g *group) gap(now time.Time) (longest time.Duration) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for i := range g.gaps {
		longest = max(longest, g.gaps[i])
		if !g.at[i].IsZero() {
			longest = max(longest, now.Sub(g.at[i]))
		}
	}
	return longest
}

// rounds counts the generations since the change began.
func (g *group) rounds() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return int(g.generation - max(0, g.began))
}

// end has all members go at once, and waits until none of them runs.
func (g *group) end() {
	g.mu.Lock()
	members := slices.Concat(g.members, g.buried)
	g.mu.Unlock()
	for _, m := range members {
		m.link.mend() // who was killed leaves, too, instead of waiting for brokers that it does not reach
		m.cancel()
	}
	for _, m := range members {
		<-m.ended
	}
}
