package sticky_test

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

var bySignal = sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals["class"] })

func drawClassified(t *rapid.T) *strategy.Group {
	g := drawSmall(t)
	for i := range g.Topics {
		n := int(g.Topics[i].Partitions)
		classes := rapid.SliceOfN(rapid.SampledFrom([]float64{0, 1, -2}), n, n).Draw(t, "classes")
		g.Topics[i].Signals = map[string][]float64{"class": classes}
	}
	return g
}

func TestSpreadMatchesBruteForce(t *testing.T) {
	matchBruteForce(t, sticky.Assignor{Spread: bySignal}, drawClassified)
}

func TestPartitionsOfUnknownClassMoveOnlyToAMemberWithoutTheirTopic(t *testing.T) {
	property(t, tune.Cases(5_000), func(t *rapid.T) {
		g := drawClassified(t)
		for i := range g.Topics {
			if rapid.Bool().Draw(t, "unmeasured") {
				g.Topics[i].Signals = nil
			}
		}
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatal(err)
		}
		a := sticky.Assignor{Spread: bySignal}

		answer := assign(t, a, g)

		unknown := false
		for i, owner := range table.Owners(&answer) {
			topic, _ := table.Locate(i)
			if table.Group.Topics[topic].Signals != nil || len(table.Subscribers(topic)) == 0 {
				continue
			}
			unknown = true
			was := table.Keeper(i)
			isTaken := was >= 0 && !table.Group.Members[was].Draining && was != int(owner)
			if owner < 0 || isTaken && keepsAnyOf(table, &answer, topic, owner) {
				t.Fatalf("%v goes from member %d to %d, want an owner, and no new one that keeps a part of the topic",
					table.Name(i), was, owner)
			}
		}
		m, err := table.MeasureFor(t.Context(), a, &answer)
		if err != nil || m.Policy.Known == unknown || (answer.Stopped != "") != unknown || m.Misplaced > 0 {
			t.Fatalf("metrics, Stopped, error = %+v, %q, %v, want a verdict only if every class is known (%v)",
				m, answer.Stopped, err, !unknown)
		}
		if second := secondRound(t, strategy.Cooperative(a), g); len(second.Unassigned) > 0 {
			t.Fatalf("the second round leaves %v unassigned, want no third round", second.Unassigned)
		}
	})
}

// secondRound shows the assignor for whom its first round has withheld
// partitions, as a leader does. Otherwise it could break a tie in another way,
// which may leave a member without a topic, and so let that member take a share.
func secondRound(t tester, a strategy.Assignor, g *strategy.Group) strategy.Assignment {
	first, next := assign(t, a, g), g.Clone()
	for i := range next.Members {
		m := &next.Members[i]
		m.Owned, m.Generation = first.Members[m.ID], 100
		for _, u := range first.Unassigned {
			if u.For == m.ID {
				expected := strategy.TopicPartitions{Topic: u.Topic, Partitions: []int32{u.Partition}}
				m.Expecting = append(m.Expecting, expected)
			}
		}
	}
	return assign(t, a, next)
}

func keepsAnyOf(table *strategy.Table, answer *strategy.Assignment, topic int, member int32) bool {
	owners := table.Owners(answer)
	for i := table.Base(topic); i < table.Base(topic+1); i++ {
		if owners[i] == member && table.Keeper(i) == int(member) {
			return true
		}
	}
	return false
}

// drawScaleOut returns a group in which the first members own all partitions,
// and the others are new. Some topics have no classes.
func drawScaleOut(t *rapid.T) *strategy.Group {
	g := &strategy.Group{Generation: 2}
	names := []string{"t", "u", "v", "w"}[:rapid.IntRange(1, 4).Draw(t, "topics")]
	old := rapid.IntRange(1, 3).Draw(t, "old members")
	mostCapacity := rapid.SampledFrom([]int32{1, 1, 4}).Draw(t, "most capacity")
	for m := range old + rapid.IntRange(1, 5).Draw(t, "new members") {
		capacity := rapid.Int32Range(1, mostCapacity).Draw(t, "capacity")
		g.Members = append(g.Members, strategy.Member{ID: strconv.Itoa(m), Topics: names, Capacity: capacity})
	}

	for i, name := range names {
		owners := rapid.SliceOfN(rapid.IntRange(0, old-1), 1, 20).Draw(t, "owners")
		topic := strategy.Topic{Name: name, Partitions: int32(len(owners))}
		if i > 0 && rapid.Bool().Draw(t, "measured") {
			classes := rapid.SliceOfN(rapid.SampledFrom([]float64{0, 1}), len(owners), len(owners)).Draw(t, "classes")
			topic.Signals = map[string][]float64{"class": classes}
		}
		g.Topics = append(g.Topics, topic)
		for partition, m := range owners {
			owned := strategy.TopicPartitions{Topic: name, Partitions: []int32{int32(partition)}}
			g.Members[m].Owned = append(g.Members[m].Owned, owned)
		}
	}
	return g
}

// A member whose partitions of a topic all come from one owner has no more of
// any class than that owner had, whatever the classes are.
func TestNewMembersGetWorkAndNoUnknownClassGathers(t *testing.T) {
	property(t, tune.Cases(20_000), func(t *rapid.T) {
		g := drawScaleOut(t)
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatalf("Tabulate() = %v, want no error", err)
		}
		a := sticky.Assignor{Spread: bySignal}

		answer := assign(t, a, g)

		sources := map[[2]int]int{} // by topic and member
		for i, owner := range table.Owners(&answer) {
			topic, _ := table.Locate(i)
			key := [2]int{topic, int(owner)}
			if source, ok := sources[key]; ok && source != table.Keeper(i) && g.Topics[topic].Signals == nil {
				t.Fatalf("member %d got partitions of topic %d from %d and %d, want them from one member",
					owner, topic, source, table.Keeper(i))
			}
			sources[key] = table.Keeper(i)
		}
		counts := loads(g, &answer)
		hasCapacity := func(m strategy.Member) bool { return m.Capacity > 1 }
		if counts[0] == 0 && slices.Max(counts) > 1 && !slices.ContainsFunc(g.Members, hasCapacity) {
			t.Fatalf("got the counts %v, want no idle member while another has partitions to spare", counts)
		}

		next := g.Clone()
		for m := range next.Members {
			next.Members[m].Owned = answer.Members[next.Members[m].ID]
		}
		if again := assign(t, a, next); !reflect.DeepEqual(again.Members, answer.Members) {
			t.Fatalf("the next rebalance got %v, want %v again", again.Members, answer.Members)
		}
	})
}

func TestScaleOutWithoutClasses(t *testing.T) {
	for name, c := range map[string]struct {
		topics, partitions int32
		capacities         []int32
		want               []int
	}{
		"one topic":         {topics: 1, partitions: 16, capacities: []int32{1, 1, 1, 1}, want: []int{4, 4, 4, 4}},
		"three members":     {topics: 1, partitions: 16, capacities: []int32{1, 1, 1}, want: []int{4, 4, 8}},
		"single partitions": {topics: 16, partitions: 1, capacities: []int32{1, 1, 1, 1}, want: []int{4, 4, 4, 4}},
		"a larger member":   {topics: 1, partitions: 16, capacities: []int32{1, 3}, want: []int{4, 12}},
	} {
		g := &strategy.Group{}
		var names []string
		for topic := range c.topics {
			names = append(names, fmt.Sprint("t", topic))
			g.Topics = append(g.Topics, strategy.Topic{Name: names[topic], Partitions: c.partitions})
		}
		for m, capacity := range c.capacities {
			g.Members = append(g.Members, strategy.Member{ID: strconv.Itoa(m), Topics: names, Capacity: capacity})
		}
		a := sticky.Assignor{Spread: bySignal}
		g.Members[0].Owned = assign(t, a, &strategy.Group{Topics: g.Topics, Members: g.Members[:1]}).Members["0"]

		answer := assign(t, a, g)

		if got := loads(g, &answer); !slices.Equal(got, c.want) {
			t.Errorf("%s: got the counts %v, want %v", name, got, c.want)
		}
	}
}

// The second round must not find other totals than the first round planned, or
// it would move partitions of known classes again.
func TestPartitionOfUnknownClassNeedsNoThirdRound(t *testing.T) {
	first := func(topic string) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: topic, Partitions: []int32{0}}}
	}
	all := []string{"t", "u", "v"}
	g := &strategy.Group{
		Topics: []strategy.Topic{
			{Name: "t", Partitions: 1},
			{Name: "u", Partitions: 3, Signals: map[string][]float64{"class": {0, 0, 1}}},
			{Name: "v", Partitions: 1, Signals: map[string][]float64{"class": {0}}},
		},
		Members: []strategy.Member{
			{ID: "m0", Topics: all, Draining: true, Owned: first("t")},
			{ID: "m1", Topics: all, Capacity: 2, Owned: first("v")},
			{ID: "m2", Topics: all},
			{ID: "m3", Topics: all, Capacity: 2},
		},
	}

	_, rounds, _ := settle(t, strategy.Cooperative(sticky.Assignor{Spread: bySignal}), g)

	if rounds > 2 {
		t.Errorf("settled in %d rounds, want at most 2", rounds)
	}
}

// Partitions of unknown class cannot move again. If they gathered on one member,
// the next member to join could not get its share.
func TestPartitionsOfUnknownClassDoNotGather(t *testing.T) {
	all := []string{"t", "u"}
	owned := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}
	for _, ids := range [][2]string{{"b", "c"}, {"c", "b"}} {
		g := &strategy.Group{
			Topics: []strategy.Topic{
				{Name: "t", Partitions: 2, Signals: map[string][]float64{"class": {0, 1}}},
				{Name: "u", Partitions: 4},
			},
			Members: []strategy.Member{
				{ID: ids[0], Topics: all, Owned: []strategy.TopicPartitions{owned("t", 1), owned("u", 1)}},
				{ID: ids[1], Topics: all, Owned: []strategy.TopicPartitions{owned("u", 2, 3)}},
			},
		}

		answer := assign(t, sticky.Assignor{Spread: bySignal}, g)

		want := []strategy.TopicPartitions{owned("t", 1), owned("u", 0, 1)}
		if got := answer.Members[ids[0]]; !reflect.DeepEqual(got, want) {
			t.Errorf("%s gets %v, want %v", ids[0], got, want)
		}
	}
}

// Neighboring partitions often share a class, as the active ones of a ring do.
func TestNeighborsOfUnknownClassGetDifferentOwners(t *testing.T) {
	g := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 4}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}}, {ID: "b", Topics: []string{"t"}}},
	}

	answer := assign(t, sticky.Assignor{Spread: bySignal}, g)

	want := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0, 2}}}
	if got := answer.Members["a"]; !reflect.DeepEqual(got, want) {
		t.Errorf("a gets %v, want %v", got, want)
	}
}

// Derive looks at the totals, so it could claim that a move would be better.
func TestSpreadExplainsEveryPartitionWithoutABetterOwner(t *testing.T) {
	property(t, tune.Cases(2_000), func(t *rapid.T) {
		g := drawClassified(t)
		a := sticky.Assignor{Spread: bySignal}
		if rapid.Bool().Draw(t, "constrained") {
			a.Within = byParity
		}
		table, err := strategy.Tabulate(g)
		if err != nil {
			t.Fatal(err)
		}
		answer := assign(t, a, g)

		for i := range table.Len() {
			e, err := strategy.Explain(t.Context(), a, g, &answer, table.Name(i))
			if err != nil || e.Decided == strategy.ObjectiveUnknown || e.Decided == strategy.ObjectiveBudget {
				t.Fatalf("Explain(%v) = %+v, %v, want an objective", table.Name(i), e, err)
			}
			for _, c := range e.Members {
				if c.Effect == strategy.EffectBetter {
					t.Fatalf("Explain(%v) says %q, want no better owner", table.Name(i), c.Says)
				}
			}
		}
	})
}

func TestSpreadExplainsMoveByClass(t *testing.T) {
	g := lopsided()
	g.Topics[0].Signals = map[string][]float64{"class": {1, 1, 0, 0}}
	a := sticky.Assignor{Spread: bySignal}
	answer := assign(t, a, g)

	for of, want := range map[strategy.TopicPartition]string{
		{Topic: "busy", Partition: 1}: "m1 has busy-1 so that the class is even, which ranks above even totals. " +
			"If m0 took busy-1, it would have 2 of that class and m1 would have 0. The class would be less even.",
		{Topic: "idle", Partition: 1}: "m1 keeps idle-1, because the partition's class is not known.",
	} {
		e, err := strategy.Explain(t.Context(), a, g, &answer, of)

		if err != nil || e.Why != want {
			t.Errorf("Explain(%v) = %q, %v, want %q", of, e.Why, err, want)
		}
	}
}

func TestSpreadKeepsTheContract(t *testing.T) {
	active := sticky.ClassFunc(func(topic *strategy.Topic) []float64 { return topic.Signals[strategy.SignalActive] })
	var notes strings.Builder

	// On real time, a busy machine would add a note that Assign is slow.
	synctest.Test(t, func(t *testing.T) {
		err := strategytest.Options{Notes: &notes}.Check(func() strategy.Assignor {
			return strategy.Cooperative(strategy.WithSignals(sticky.Assignor{Spread: active}, strategy.SignalActive))
		})

		if err != nil || notes.Len() > 0 {
			t.Errorf("got %v and the notes %q, want neither", err, &notes)
		}
	})
}

func TestSpreadRefusesWhatItCannotDo(t *testing.T) {
	limited := strategy.ConstraintsFunc(func(*strategy.Table) strategy.Constraints {
		return strategy.Constraints{Limit: func(int) int { return 5 }}
	})
	short := sticky.ClassFunc(func(*strategy.Topic) []float64 { return []float64{1} })

	for name, c := range map[string]struct {
		assignor sticky.Assignor
		want     string
	}{
		"per topic": {assignor: sticky.Assignor{Spread: bySignal, PerTopic: true}, want: "combined with PerTopic"},
		"tolerance": {assignor: sticky.Assignor{Spread: bySignal, Tolerance: 1}, want: "Tolerance"},
		"host":      {assignor: sticky.Assignor{Spread: bySignal, Host: "pod"}, want: "Host"},
		"locality":  {assignor: sticky.Assignor{Spread: bySignal, Locality: true}, want: "Locality"},
		"limit":     {assignor: sticky.Assignor{Spread: bySignal, Within: limited}, want: "Limit cannot be combined"},
		"too few":   {assignor: sticky.Assignor{Spread: short}, want: `1 values for the 4 partitions of topic "busy"`},
	} {
		_, err := c.assignor.Assign(t.Context(), lopsided())

		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: error = %v, want one with %q", name, err, c.want)
		}
	}
}
