package advice

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Lopsided names the topic that a form of sticky leaves least even in a step. It
// returns "" if there is no such topic, or if the strategy's parameters rule out
// even topics.
func Lopsided(spec string, step *simulation.Step, names *output.Names) string {
	if withPerTopic(spec) == "" && kindOf(spec) != uniform {
		return ""
	}
	lopsided := lopsidedTopics(step)
	if len(lopsided) == 0 {
		return ""
	}

	worst := slices.MaxFunc(lopsided, func(a, b spread) int { return cmp.Compare(a.gain(), b.gain()) })
	var mostAt, leastAt string
	if worst.most.capacity != worst.least.capacity {
		mostAt = fmt.Sprintf(" at capacity %d", worst.most.capacity)
		leastAt = fmt.Sprintf(" at capacity %d", worst.least.capacity)
	}
	text := fmt.Sprintf("%s leaves topic %s lopsided: %s has %d of its %d partitions%s, and %s has %d%s.",
		spec, worst.topic.Name, names.Within(worst.most.member), worst.most.partitions, worst.topic.Partitions,
		mostAt, names.Within(worst.least.member), worst.least.partitions, leastAt)
	if len(lopsided) > 1 {
		text += fmt.Sprintf(" In all, %d topics are lopsided.", len(lopsided))
	}
	return output.Clean(text)
}

// A share is one member's part of a topic.
type share struct {
	member               string
	partitions, capacity int
}

// cost is what the member's nth partition adds to Σ partitions²/capacity, the
// measure that balance minimizes.
func (s share) cost(n int) float64 { return float64(2*n-1) / float64(s.capacity) }

// A spread holds the two members of a topic between which a move helps most.
type spread struct {
	topic       *strategy.Topic
	most, least share
}

// gain is positive if moving one partition makes the topic more even.
func (s *spread) gain() float64 {
	return s.most.cost(s.most.partitions) - s.least.cost(s.least.partitions+1)
}

// lopsidedTopics lists the topics that are less even than their subscribers
// allow.
func lopsidedTopics(step *simulation.Step) []spread {
	t, err := strategy.Tabulate(step.Group)
	if err != nil { // the simulation has rejected such a group
		return nil
	}
	return slices.DeleteFunc(spreads(t, t.Owners(&step.Assignment)), func(s spread) bool { return s.gain() <= 0 })
}

// spreads returns the spread of each topic that has a subscriber.
func spreads(t *strategy.Table, owners []int32) (list []spread) {
	counts := make([]int, len(t.Group.Members))
	for topic, size := range t.Sizes() {
		clear(counts)
		for _, owner := range owners[t.Base(topic):][:size] {
			if owner >= 0 {
				counts[owner]++
			}
		}
		if s := spreadOf(t, topic, counts); s.topic != nil {
			list = append(list, s)
		}
	}
	return list
}

// spreadOf compares a topic's subscribers, given each member's partition count.
// It ignores draining members, and returns the zero spread if there is no other.
func spreadOf(t *strategy.Table, topic int, counts []int) (s spread) {
	for _, i := range t.Subscribers(topic) {
		m := &t.Group.Members[i]
		if m.Share() == 0 {
			continue
		}
		next := share{member: m.ID, partitions: counts[i], capacity: int(m.Share())}
		if s.topic == nil {
			s = spread{topic: &t.Group.Topics[topic], most: next, least: next}
		}
		if next.cost(next.partitions) > s.most.cost(s.most.partitions) {
			s.most = next
		}
		if next.cost(next.partitions+1) < s.least.cost(s.least.partitions+1) {
			s.least = next
		}
	}
	return s
}
