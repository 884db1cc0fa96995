package simulate

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// lopsidedNote names the topic that sticky leaves least even in the last step,
// and the option that mends it. It returns "" if there is no such topic or the
// option does not apply.
func lopsidedNote(r *simulation.Result, names *output.Names) string {
	remedy := withPerTopic(r.Strategy)
	if remedy == "" {
		return ""
	}
	worst, n := lopsidedTopics(report.LastStep(r))
	if n == 0 {
		return ""
	}
	var mostAt, leastAt string
	if worst.most.capacity != worst.least.capacity {
		mostAt = fmt.Sprintf(" at capacity %d", worst.most.capacity)
		leastAt = fmt.Sprintf(" at capacity %d", worst.least.capacity)
	}
	text := fmt.Sprintf("%s leaves topic %s lopsided: %s has %d of its %d partitions%s, and %s has %d%s.",
		r.Strategy, worst.topic.Name, names.Within(worst.most.member), worst.most.partitions, worst.topic.Partitions,
		mostAt, names.Within(worst.least.member), worst.least.partitions, leastAt)
	if n > 1 {
		text += fmt.Sprintf(" In all, %d topics are lopsided.", n)
	}
	return output.Clean(text + " To spread each topic evenly, use '" + remedy + "'.")
}

// withPerTopic adds the option per_topic to a specification of sticky. It
// returns "" for another strategy, or if sticky refuses the result.
func withPerTopic(spec string) string {
	ours, isKafkas := specs.Ours(spec)
	if isKafkas {
		spec = ours
	}
	name, parameters, _ := strings.Cut(spec, "?")
	if name != "sticky" {
		return ""
	}
	spec = strings.TrimSuffix("sticky?per_topic&"+parameters, "&")
	_, err := strategy.Parse(spec) // sticky holds nothing that needs closing
	if err != nil {
		return ""
	}
	return spec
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

// lopsidedTopics counts the topics that are less even than their subscribers
// allow, and returns the worst.
func lopsidedTopics(step *simulation.Step) (worst spread, n int) {
	t, err := strategy.Tabulate(step.Group)
	if err != nil { // the simulation has rejected such a group
		return spread{}, 0
	}
	owners := t.Owners(&step.Assignment)
	counts := make([]int, len(t.Group.Members))
	for topic, size := range t.Sizes() {
		clear(counts)
		for _, owner := range owners[t.Base(topic):][:size] {
			if owner >= 0 {
				counts[owner]++
			}
		}
		s := spreadOf(t, topic, counts)
		if s.topic == nil || s.gain() <= 0 {
			continue
		}
		if n == 0 || s.gain() > worst.gain() {
			worst = s
		}
		n++
	}
	return worst, n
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
