package demo

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A group tracks one strategy's consumer group. Members update it from their
// own goroutines. Per-partition slices are indexed by base[topic]+partition.
type group struct {
	name, spec string
	topics     []strategy.Topic
	base       map[string]int // index of each topic's first partition

	mu         sync.Mutex
	members    []*member       // includes departing members until the group is stable
	departed   []*member       // removed members whose goroutines may still run
	owners     []*member       // current owner of each partition
	was        []*member       // each partition's owner before the current membership change
	at         []time.Time     // when each partition last had a record processed
	next       []int64         // each partition's highest processed offset plus one
	gaps       []time.Duration // each partition's longest time between records since the change began
	generation int32           // highest generation that a member has completed
	decided    int32           // generation in which the leader computed the assignment in the decision field
	decision   *consumer.Decision
	records    int64
	repeated   int64

	// Only the event loop uses these fields.
	began int32 // the generation when the current membership change began
	// matchedSince is the time since which the members have owned exactly the
	// partitions that the leader assigned. It is zero while they do not.
	matchedSince time.Time
}

func newGroup(name, spec string, topics []strategy.Topic) *group {
	g := &group{name: name, spec: spec, topics: topics, base: map[string]int{}, generation: strategy.NoGeneration, decided: strategy.NoGeneration}
	n := 0
	for i := range topics {
		g.base[topics[i].Name] = n
		n += int(topics[i].Partitions)
	}
	g.owners = make([]*member, n)
	g.was = make([]*member, n)
	g.at = make([]time.Time, n)
	g.gaps = make([]time.Duration, n)
	g.next = make([]int64, n)
	return g
}

func (g *group) topicNames() []string {
	names := make([]string, len(g.topics))
	for i := range g.topics {
		names[i] = g.topics[i].Name
	}
	return names
}

// processed counts a processed record and updates its partition's longest gap.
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

// change resets each partition's longest processing gap and saves the current
// owners. Call this method before a member joins, leaves or is killed.
func (g *group) change() {
	g.mu.Lock()
	defer g.mu.Unlock()
	copy(g.was, g.owners)
	clear(g.gaps)
	g.began, g.matchedSince = g.generation, time.Time{}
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

// removeDeparted drops members that left or were killed. Call it only after the
// rebalance, because they own their partitions until then.
func (g *group) removeDeparted() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, m := range g.members {
		if m.departing() {
			m.link.restore() // lets a killed member learn of its removal and exit
			g.departed = append(g.departed, m)
		}
	}
	g.members = slices.DeleteFunc(g.members, (*member).departing)
	g.departed = slices.DeleteFunc(g.departed, (*member).over)
}

// over reports whether the member's goroutine has exited.
func (m *member) over() bool {
	select {
	case <-m.ended:
		return true
	default:
		return false
	}
}

// departing reports whether m is leaving or was killed. The caller must hold
// the group's mutex.
func (m *member) departing() bool { return m.leaves || m.gone.Load() }

// stable reports whether the group has finished rebalancing. The members must
// own the partitions that the leader assigned. After that, each owned partition
// must also deliver a record.
func (g *group) stable(now time.Time) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.matchesDecision() {
		g.matchedSince = time.Time{}
		return false
	}
	if g.matchedSince.IsZero() {
		g.matchedSince = now
	}
	for i, o := range g.owners {
		if o != nil && !g.at[i].After(g.matchedSince) {
			return false
		}
	}
	return true
}

// matchesDecision reports whether all remaining members are in the latest
// generation and own exactly their final assignment. The caller must hold mu.
func (g *group) matchesDecision() bool {
	if g.decision == nil || g.decided != g.generation || g.decision.Assignment == nil || g.decision.Group == nil {
		return false
	}
	// Withheld partitions mean that another cooperative round follows.
	if g.decision.Assignment.Withholds() {
		return false
	}

	byID := map[string]*member{}
	for _, m := range g.members {
		if m.departing() {
			// A member that leaves must have exited. A killed one may still
			// run, but its callbacks are ignored.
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

	// Until a killed member's session times out, the latest decision still
	// includes it.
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

// ownedByMember returns the partitions of each remaining member, by name.
func (g *group) ownedByMember() map[string][]strategy.TopicPartitions {
	g.mu.Lock()
	defer g.mu.Unlock()
	owned := map[string][]strategy.TopicPartition{}
	for _, t := range g.topics {
		for p := range t.Partitions {
			if o := g.owners[g.base[t.Name]+int(p)]; o != nil && !o.departing() {
				owned[o.name] = append(owned[o.name], strategy.TopicPartition{Topic: t.Name, Partition: p})
			}
		}
	}

	out := map[string][]strategy.TopicPartitions{}
	for _, m := range g.members {
		if !m.departing() {
			out[m.name] = strategy.ByTopic(owned[m.name])
		}
	}
	return out
}

// gap returns the longest time that any partition went unprocessed since the
// change began, including a pause that has not ended yet.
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

// rounds counts the generations since the current membership change began.
func (g *group) rounds() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return int(g.generation - max(0, g.began))
}

// end stops all members and waits for them to exit.
func (g *group) end() {
	g.mu.Lock()
	members := slices.Concat(g.members, g.departed)
	g.mu.Unlock()
	for _, m := range members {
		m.link.restore() // a killed member needs to reach the brokers to exit promptly
		m.cancel()
	}
	for _, m := range members {
		<-m.ended
	}
}

// holdings maps member names to their partitions, in topic order.
type holdings map[string][]strategy.TopicPartitions

// An outcome is the result of one membership change in one group.
type outcome struct {
	step simulation.Step
	took time.Duration // time until the group was stable
	gap  time.Duration // longest time that a partition went unprocessed; 0 at startup
	late bool          // the group was not stable within stableTimeout
}

// moved counts partitions that changed owner.
func (o *outcome) moved() int { return o.step.Metrics.Voluntary + o.step.Metrics.Forced }

// totals holds a group's current balance and its statistics summed over all
// joins, leaves and kills.
type totals struct {
	changes, voluntary, excess, forced, rounds int
	bound                                      bool // the number of avoidable moves is unknown for some change
	skew, worstSkew                            float64
	// gap is the longest processing pause after a join or leave, and killed is
	// the longest pause after a member was killed.
	gap, killed time.Duration
	took        time.Duration // longest time to become stable
	unassigned  int           // most unassigned partitions after any change
}

func (t *totals) moved() int { return t.voluntary + t.forced }

func (t *totals) add(o *outcome, kind string) {
	m := &o.step.Metrics
	t.skew = m.Skew
	t.worstSkew = max(t.worstSkew, m.Skew)
	t.bound = t.bound || verdict.Of(m).Bound
	t.unassigned = max(t.unassigned, m.Unassigned)
	if kind == start {
		return
	}
	t.changes++
	t.voluntary += m.Voluntary
	t.excess += m.Excess
	t.forced += m.Forced
	t.rounds += o.step.Rounds
	t.took = max(t.took, o.took)
	t.addGap(kind, o.gap)
}

// addGap updates the longest processing pause for the given kind of membership
// change.
func (t *totals) addGap(kind string, gap time.Duration) {
	switch kind {
	case start: // gaps are not measured at startup
	case kill:
		t.killed = max(t.killed, gap)
	default:
		t.gap = max(t.gap, gap)
	}
}

// compare builds a simulation step from the assignments before and after a
// membership change. For the initial assignment, the "before" argument is nil.
func compare(topics []strategy.Topic, before, after holdings, c change) (simulation.Step, error) {
	s := &simulation.Scenario{Group: strategy.Group{Topics: topics}}
	from := before
	if before == nil {
		from = after
	}
	for _, name := range slices.SortedFunc(maps.Keys(from), words.CompareNatural) {
		s.Group.Members = append(s.Group.Members, strategy.Member{ID: name, Generation: strategy.NoGeneration})
	}
	rounds := [][]strategy.Assignment{{{Members: from}}}
	if before != nil {
		switch c.kind {
		case join:
			s.Events = append(s.Events, simulation.Join{Members: []strategy.Member{{ID: c.member, Generation: strategy.NoGeneration}}})
		default:
			s.Events = append(s.Events, simulation.Leave{Members: []string{c.member}})
		}
		rounds = append(rounds, []strategy.Assignment{{Members: after}})
	}
	r, err := simulation.PlayBack(context.Background(), s, "", rounds)
	if err != nil {
		return simulation.Step{}, err
	}
	step := r.Steps[len(r.Steps)-1]
	step.Event = c.String()
	return step, nil
}
