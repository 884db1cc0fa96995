package advice

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/description"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/simulation"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

// A story is a real group, its strategy, and what then happens to it.
type story struct {
	group    *description.Group
	own      *source.OwnStrategy
	scenario simulation.Scenario
}

func newStory(seed uint64) *story {
	r := rand.New(rand.NewPCG(seed, 1))
	own := []source.OwnStrategy{
		{Spec: "range-even", Protocol: "range"},
		{Spec: "roundrobin", Protocol: "roundrobin"},
		{Spec: "sticky", Protocol: "sticky"},
		{Spec: "cooperative-sticky", Protocol: "cooperative-sticky"},
		{Spec: "broker-range", Protocol: "range"},
		{Spec: "uniform", Protocol: "uniform"},
	}[r.IntN(6)]
	used := [][]clients.Client{
		nil, {clients.Java}, {clients.Librdkafka}, {clients.FranzGo}, {clients.Sarama}, {clients.KafkaPython},
		{clients.KafkaJS}, {clients.Assignkit}, {clients.Java, clients.Sarama},
	}[r.IntN(9)]
	s := &story{own: &own, group: &description.Group{Protocol: description.Classic, Clients: used}}
	if own.Spec == "broker-range" || own.Spec == "uniform" {
		s.group.Protocol = description.Consumer
	}

	g := &s.scenario.Group
	size := 1 + r.Int32N(8)
	for i := range 1 + r.IntN(4) {
		if r.IntN(3) == 0 {
			size = 1 + r.Int32N(8)
		}
		g.Topics = append(g.Topics, strategy.Topic{Name: fmt.Sprint("t", i), Partitions: size})
	}

	differ := r.IntN(3) == 0
	weighs := slices.Contains(used, clients.Assignkit) && !isBrokers(s.group) && r.IntN(2) == 0
	for i := range 2 + r.IntN(3) {
		member := strategy.Member{ID: fmt.Sprint("m", i)}
		for k, topic := range g.Topics {
			if !differ || k == i%len(g.Topics) || r.IntN(2) == 0 {
				member.Topics = append(member.Topics, topic.Name)
			}
		}
		if weighs {
			member.Capacity = 1 + r.Int32N(3)
		}
		g.Members = append(g.Members, member)
	}

	// A sticky group can have any history.
	for _, topic := range g.Topics {
		if owner := &g.Members[r.IntN(len(g.Members))]; slices.Contains(owner.Topics, topic.Name) {
			owned := strategy.TopicPartitions{Topic: topic.Name}
			for partition := range topic.Partitions {
				owned.Partitions = append(owned.Partitions, partition)
			}
			owner.Owned = append(owner.Owned, owned)
		}
	}

	for i := range 1 + r.IntN(3) {
		joiner := g.Members[r.IntN(len(g.Members))]
		joiner.ID = fmt.Sprint("m", r.IntN(5), "-", i)
		joiner.Owned = nil
		s.scenario.Events = append(s.scenario.Events, simulation.Join{Members: []strategy.Member{joiner}})
	}
	return s
}

// play runs the story under its own strategy, and makes that one's start the
// present assignment.
func (s *story) play(t *testing.T) *simulation.Result {
	t.Helper()
	start := s.run(t, s.own.Spec).Steps[0].Assignment
	for i := range s.scenario.Group.Members {
		member := &s.scenario.Group.Members[i]
		member.Owned = start.Members[member.ID]
	}
	return s.run(t, s.own.Spec)
}

func (s *story) run(t *testing.T, spec string) *simulation.Result {
	t.Helper()
	result, err := source.Run(t.Context(), &s.scenario, spec)
	if err != nil {
		t.Fatal(err)
	}
	return result
}

func moves(result *simulation.Result) (n float64) {
	for _, step := range result.Steps {
		n += float64(len(step.Moved))
	}
	return n
}

// virtues returns what holds in every step. Each key begins with the words by
// which advice must name its loss.
func virtues(result *simulation.Result) map[string]bool {
	held := map[string]bool{}
	record := func(virtue string, holds bool) {
		before, seen := held[virtue]
		held[virtue] = holds && (before || !seen)
	}

	for i := range result.Steps {
		step := &result.Steps[i]
		record("even totals", step.Metrics.Regret == 0)

		owners := map[string][]string{}
		for _, topic := range step.Group.Topics {
			owners[topic.Name] = make([]string, topic.Partitions)
			isTopic := func(s spread) bool { return s.topic.Name == topic.Name }
			record("even spread of each topic: "+topic.Name, !slices.ContainsFunc(lopsidedTopics(step), isTopic))
		}
		for member, list := range step.Assignment.Members {
			for _, owned := range list {
				for _, partition := range owned.Partitions {
					owners[owned.Topic][partition] = member
				}
			}
		}

		// Only topics with the same readers can be joined.
		for a := range owners {
			for b := range owners {
				readsOne := func(m strategy.Member) bool {
					return slices.Contains(m.Topics, a) != slices.Contains(m.Topics, b)
				}
				record("equal partition numbers: "+a+" "+b,
					slices.Equal(owners[a], owners[b]) && !slices.ContainsFunc(step.Group.Members, readsOne))
			}
		}
	}
	return held
}

// checkPrice fails if something is worse after the advice that it does not name.
// It returns the number of things that are worse.
func checkPrice(t *testing.T, seed uint64, text string, before, after *simulation.Result) (worse int) {
	t.Helper()
	had, has := virtues(before), virtues(after)
	for _, virtue := range slices.Sorted(maps.Keys(had)) {
		if !had[virtue] || has[virtue] {
			continue
		}
		worse++
		if words, _, _ := strings.Cut(virtue, ":"); !strings.Contains(text, words) {
			t.Errorf("seed %d: from %s, advice = %q, want it to name the loss of %s",
				seed, before.Strategy, text, virtue)
		}
	}

	if moves(after) > moves(before) && !regexp.MustCompile(`more moves|stickiness`).MatchString(text) {
		t.Errorf("seed %d: from %s, advice = %q, want it to name the extra moves", seed, before.Strategy, text)
	}
	isEager := !strings.Contains(after.Strategy, "sticky")
	if before.Strategy == "cooperative-sticky" && isEager && !strings.Contains(text, "cooperative rebalances") {
		t.Errorf("seed %d: advice = %q, want it to name the loss of cooperative rebalances", seed, text)
	}
	return worse
}

func TestSwitchNamesAllThatGetsWorse(t *testing.T) {
	worse := 0
	for seed := range uint64(tune.Cases(6400)) {
		s := newStory(seed)
		before := s.play(t)
		for _, to := range []string{sticky, perTopic, kafkaRange, roundRobin, uniform, brokerRange} {
			if isBrokers(s.group) != (to == uniform || to == brokerRange) {
				continue
			}
			after := s.run(t, to)
			change := Switch{
				Group: s.group, Own: s.own, Start: &before.Steps[0], To: to,
				MovesBefore: moves(before), MovesAfter: moves(after),
			}

			for _, advice := range change.Advise() {
				if !strings.Contains(advice.Text, "To use") {
					continue
				}
				worse += checkPrice(t, seed, advice.Text, before, after)
				if client := lacks(s.group.Clients, to); client != "" && !isBrokers(s.group) {
					t.Errorf("seed %d: advice = %q, want none that %s lacks", seed, advice.Text, client)
				}
				if advice.Line != "" && len(s.group.Clients) != 1 {
					t.Errorf("seed %d: line for %v = %q, want none", seed, s.group.Clients, advice.Line)
				}
			}
		}
	}

	if worse == 0 {
		t.Error("losses = 0, want some")
	}
}

func TestSpreadEvensTopicsAndNamesAllThatGetsWorse(t *testing.T) {
	advised := regexp.MustCompile(`evenly, use '?(the broker's range|[^;']+)[;']`)
	specs := map[string]string{"range": kafkaRange, "the broker's range": brokerRange}

	followed := map[string]bool{}
	for seed := range uint64(tune.Cases(6400)) {
		s := newStory(seed)
		before := s.play(t)
		if Lopsided(s.own.Spec, &before.Steps[0], output.FullNames()) == "" {
			continue
		}

		text, err := Spread(t.Context(), s.group, s.own.Spec, &before.Steps[0])
		if err != nil {
			t.Fatal(err)
		}
		if text == "" { // the client has no remedy
			continue
		}
		to := advised.FindStringSubmatch(text)[1]
		if spec, isNamedOtherwise := specs[to]; isNamedOtherwise {
			to = spec
		}
		followed[kindOf(to)] = true
		after := s.run(t, to)

		checkPrice(t, seed, text, before, after)
		if client := lacks(s.group.Clients, kindOf(to)); client != "" && !isBrokers(s.group) {
			t.Errorf("seed %d: advice = %q, want none that %s lacks", seed, text, client)
		}
		for i := range after.Steps {
			if n := len(lopsidedTopics(&after.Steps[i])); n > 0 {
				t.Errorf("seed %d: lopsided topics after %q = %d, want 0", seed, text, n)
			}
		}
	}

	if len(followed) != 4 {
		t.Errorf("remedies = %v, want per_topic, roundrobin and both ranges", followed)
	}
}
