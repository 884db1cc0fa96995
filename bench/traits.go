package bench

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Traits are the labels, racks and topics that a policy expects of a group.
// [Workload.With] gives them to a generated workload.
type Traits struct {
	// Labels lists the values of each label. Members take them in turn, and keep
	// them when they restart. The members of a pod share a turn. A member whose
	// value is "" lacks the label.
	Labels map[string][]string
	// Racks are taken in turn by members, and by partition leaders. A partition
	// has a second replica in the next rack. If the workload has racks of its
	// own, they are renamed instead.
	Racks []string
	// Topics replace the workload's topics. If the workload changes its topics
	// or has subscriptions, its first topics take only the names.
	Topics []strategy.Topic
}

// With returns a workload with the events of w and the given traits. It works
// for the workloads of [All], and for others whose events are all
// [simulation.Change], [simulation.Restart] or [simulation.Relocate]. It
// returns an error otherwise.
func (w Workload) With(traits Traits) (Workload, error) {
	generate := w.New
	w.New = func(seed uint64) (*Sequence, error) {
		sequence, err := generate(seed)
		if err != nil {
			return nil, err
		}
		changed := *sequence
		changed.Scenario, err = traits.apply(sequence.Scenario, sequence.pods)
		return &changed, err
	}

	// Generate one sequence now, to report unsuitable traits before any run.
	sample, err := w.New(1)
	if err != nil {
		return Workload{}, fmt.Errorf("%s: %w", w.Name, err)
	}

	switch {
	case len(traits.Topics) == 0:
	case needsTopics(sample.Scenario):
		w.Summary += "; its first topics have the given names, but their own sizes"
	default:
		w.Summary += fmt.Sprintf("; with the given topics instead (%d partitions)", partitionlist.Total(traits.Topics))
	}
	return w, nil
}

// needsTopics reports whether the members or events of s refer to its topics.
func needsTopics(s *simulation.Scenario) bool {
	subscribes := func(m strategy.Member) bool { return m.Topics != nil }
	refers := func(e simulation.Event) bool {
		_, relocates := e.(simulation.Relocate)
		change, _ := e.(simulation.Change)
		members := slices.Concat(change.Join, change.Set)
		return relocates || change.Topics != nil || slices.ContainsFunc(members, subscribes)
	}
	return slices.ContainsFunc(s.Group.Members, subscribes) || slices.ContainsFunc(s.Events, refers)
}

// apply returns a copy of a scenario with the traits. pods names the pod of
// each member id that does not show it.
func (t Traits) apply(scenario *simulation.Scenario, pods map[string]string) (*simulation.Scenario, error) {
	if pods == nil {
		pods = scenario.Hosts
	}

	rewrite := rewriter{
		Traits: t, names: map[string]string{}, pods: pods,
		memberTurns: turns{}, rackTurns: turns{}, topicTurns: turns{},
	}
	out := *scenario

	// Topics that members or events refer to can only be renamed, not replaced.
	switch {
	case len(t.Topics) == 0:
	case !needsTopics(scenario):
		out.Group.Topics = t.Topics
	case len(t.Topics) > len(scenario.Group.Topics):
		return nil, fmt.Errorf("the workload has only %d topics for %d names",
			len(scenario.Group.Topics), len(t.Topics))
	default:
		for i := range t.Topics {
			rewrite.names[scenario.Group.Topics[i].Name] = t.Topics[i].Name
		}
	}

	out.Group.Members = rewriteAll(out.Group.Members, rewrite.member)
	out.Group.Topics = rewriteAll(out.Group.Topics, rewrite.topic)

	out.Events = make([]simulation.Event, len(scenario.Events))
	for i, event := range scenario.Events {
		switch event := event.(type) {
		case simulation.Change:
			event.Set = rewriteAll(event.Set, rewrite.member)
			event.Join = rewriteAll(event.Join, rewrite.member)
			event.Topics = rewriteAll(event.Topics, rewrite.topic)
			out.Events[i] = event
		case simulation.Restart:
			out.Events[i] = event
		case simulation.Relocate:
			out.Events[i] = rewrite.relocate(event)
		default:
			return nil, fmt.Errorf("traits cannot be applied to the event %q; put them into the scenario", event)
		}
	}
	return &out, nil
}

// rewriteAll returns f of each item. A nil list stays nil.
func rewriteAll[T any](list []T, f func(T) T) []T {
	out := slices.Clone(list)
	for i := range out {
		out[i] = f(out[i])
	}
	return out
}

// turns numbers names in the order of their first appearance.
type turns map[string]int

// of returns a name's number, and gives a new name the next one.
func (t turns) of(name string) int {
	if _, ok := t[name]; !ok {
		t[name] = len(t)
	}
	return t[name]
}

// inTurn returns the value for a turn, or "" if there are no values.
func inTurn(values []string, turn int) string {
	if len(values) == 0 {
		return ""
	}
	return values[turn%len(values)]
}

// A rewriter gives traits to the members and topics of one scenario.
type rewriter struct {
	Traits
	names map[string]string // the new names of topics
	pods  map[string]string // see [Sequence]

	memberTurns, rackTurns, topicTurns turns
}

func (r *rewriter) topicName(name string) string { return cmp.Or(r.names[name], name) }

// rackName maps one of the workload's racks to one of the traits' racks.
func (r *rewriter) rackName(name string) string {
	if name == "" || len(r.Racks) == 0 || slices.Contains(r.Racks, name) {
		return name
	}
	return inTurn(r.Racks, r.rackTurns.of(name))
}

func (r *rewriter) rackNames(names []string) []string { return rewriteAll(names, r.rackName) }

// member returns a member with its rack, labels and renamed topics.
func (r *rewriter) member(member strategy.Member) strategy.Member {
	// The turn belongs to the pod, so a member keeps its traits when it
	// restarts under a new id.
	pod, _, _ := strings.Cut(member.ID, "~")
	turn := r.memberTurns.of(cmp.Or(r.pods[member.ID], pod))
	member.Rack = cmp.Or(r.rackName(member.Rack), inTurn(r.Racks, turn))
	member.Topics = rewriteAll(member.Topics, r.topicName)

	// Copy the labels, because the original scenario shares the map.
	labels := maps.Collect(maps.All(member.Labels))
	for key, values := range r.Labels {
		if value := inTurn(values, turn); value != "" {
			labels[key] = value
		}
	}
	member.Labels = labels
	return member
}

// topic returns a topic with its new name and racks.
func (r *rewriter) topic(topic strategy.Topic) strategy.Topic {
	topic.Name = r.topicName(topic.Name)
	if len(r.Racks) == 0 {
		return topic
	}

	if topic.Racks != nil || topic.LeaderRacks != nil {
		topic.Racks = rewriteAll(topic.Racks, r.rackNames)
		topic.LeaderRacks = r.rackNames(topic.LeaderRacks)
		return topic
	}

	// The topic has no racks, so place its replicas. With only one rack, the
	// leader's and the follower's are the same and are listed once.
	first := r.topicTurns.of(topic.Name)
	for p := range int(topic.Partitions) {
		leader, follower := inTurn(r.Racks, first+p), inTurn(r.Racks, first+p+1)
		topic.Racks = append(topic.Racks, slices.Compact([]string{leader, follower}))
		topic.LeaderRacks = append(topic.LeaderRacks, leader)
	}
	return topic
}

// relocate returns the event with its topics and racks renamed.
func (r *rewriter) relocate(event simulation.Relocate) simulation.Relocate {
	// Racks are numbered as they first appear, so the order must be fixed.
	topics := map[string]map[int32][]string{}
	for _, name := range slices.Sorted(maps.Keys(event.Topics)) {
		moved := map[int32][]string{}
		for _, p := range slices.Sorted(maps.Keys(event.Topics[name])) {
			moved[p] = r.rackNames(event.Topics[name][p])
		}
		topics[r.topicName(name)] = moved
	}
	return simulation.Relocate{Topics: topics}
}
