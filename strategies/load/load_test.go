package load_test

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A member describes a test member: the work of each partition, and the backlog
// per partition in seconds.
type member struct {
	work                     []float64
	backlog                  float64
	speed, perPart, slowdown float64 // speed and slowdown default to 1; perPart defaults to speed
	delay, burst             float64
	capacity                 int32
	draining                 bool
}

func groupOf(members ...member) *strategy.Group {
	g, signals := &strategy.Group{Generation: 2}, map[string][]float64{}
	for i, m := range members {
		var owned []int32
		for _, work := range m.work {
			owned = append(owned, int32(len(signals[strategy.SignalLoadWork])))
			signals[strategy.SignalLoadWork] = append(signals[strategy.SignalLoadWork], work)
			signals[strategy.SignalLoadBacklog] = append(signals[strategy.SignalLoadBacklog], work*m.backlog)
		}
		speed := cmp.Or(m.speed, 1)
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprintf("m%03d", i), Topics: []string{"t"}, Capacity: m.capacity, Draining: m.draining,
			Generation: 1, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: owned}},
			Signals: map[string]float64{
				strategy.SignalLoadSpeed: speed, strategy.SignalLoadPartitionSpeed: cmp.Or(m.perPart, speed),
				strategy.SignalLoadSlowdown: cmp.Or(m.slowdown, 1),
				strategy.SignalLoadDelay:    m.delay, strategy.SignalLoadBurst: m.burst,
			},
		})
	}
	g.Topics = []strategy.Topic{{Name: "t", Partitions: int32(len(signals[strategy.SignalLoadWork])), Signals: signals}}
	return g
}

func times(n int, work float64) []float64 { return slices.Repeat([]float64{work}, n) }

func TestWorkedCases(t *testing.T) {
	light := member{work: times(4, 0.1)}
	for name, c := range map[string]struct {
		members []member
		counts  []int  // each member's expected partition count
		why     string // text expected in the explanation of the first move
	}{
		"all keep up": {
			[]member{{work: times(4, 0.23)}, {work: times(4, 0.01)}},
			[]int{4, 4}, "",
		},
		"a backlog alone": {
			[]member{{work: times(4, 0.1), backlog: 2}, light},
			[]int{4, 4}, "",
		},
		"overloaded": {
			[]member{{work: times(6, 0.2), backlog: 1}, light},
			[]int{5, 5}, "is behind", // a member takes one large partition in a round
		},
		"overloaded, with small partitions": {
			[]member{{work: times(30, 0.04), backlog: 1}, light},
			[]int{27, 7}, "is behind",
		},
		"overloaded without a lasting backlog": {
			[]member{{work: times(6, 0.2), delay: 9}, light},
			[]int{6, 4}, "",
		},
		"a backlog that others have cleared by themselves": {
			[]member{{work: times(6, 0.2), backlog: 3}, {work: times(4, 0.1), burst: 5}},
			[]int{6, 4}, "",
		},
		"a backlog that has outlasted the member's own bursts": {
			[]member{{work: times(6, 0.2), backlog: 3, burst: 5}, {work: times(4, 0.1), burst: 6}},
			[]int{5, 5}, "is behind",
		},
		"the other has a delay too": {
			[]member{{work: times(6, 0.2), backlog: 1}, {work: times(4, 0.1), delay: 2}},
			[]int{6, 4}, "",
		},
		"the other is nearly as busy": {
			[]member{{work: times(20, 0.05), backlog: 1}, {work: times(18, 0.05)}},
			[]int{20, 18}, "",
		},
		"the other is busy, but far less so": {
			[]member{{work: times(8, 0.2), backlog: 1}, {work: times(9, 0.1)}},
			[]int{7, 10}, "is behind",
		},
		"at its limit, with more than its share of the partitions": {
			[]member{{work: times(8, 0.125), burst: 4}, {work: times(5, 0.125)}},
			[]int{7, 6}, "fewer partitions and less work",
		},
		"the same, but no record has waited": {
			[]member{{work: times(8, 0.125)}, {work: times(5, 0.125)}},
			[]int{8, 5}, "",
		},
		"the same, but the counts are even": {
			[]member{{work: times(8, 0.125), burst: 4}, {work: times(7, 0.05)}},
			[]int{8, 7}, "",
		},
		"the same, but the other's few partitions are busy": {
			[]member{{work: times(8, 0.125), burst: 4}, {work: times(2, 0.35)}},
			[]int{8, 2}, "",
		},
		"the other is full": {
			[]member{{work: times(8, 0.2), backlog: 1}, {work: times(10, 0.1)}},
			[]int{8, 10}, "",
		},
		"small ones go before one that would overload its new owner": {
			[]member{{work: []float64{0.7, 0.07, 0.07, 0.07, 0.07, 0.07}, backlog: 1}, {work: times(4, 0.07)}},
			[]int{4, 6}, "is behind",
		},
		"quiet ones stay": {
			[]member{{work: []float64{1.5, 0.001, 0.001}, backlog: 9, speed: 1.5, perPart: 1.5}, light},
			[]int{3, 4}, "",
		},
		"quiet ones are spread in a join": {
			[]member{{work: append(times(10, 0), 0.3, 0.3)}, {work: times(11, 0)}, {}},
			[]int{8, 7, 8}, "less than its share",
		},
		"quiet ones are spread in a drain": {
			[]member{{work: times(10, 0), draining: true}, {work: []float64{0.7}}, {work: []float64{0.1}}},
			[]int{0, 6, 6}, "draining",
		},
		"equally behind": {
			[]member{{work: times(6, 0.2), backlog: 9}, {work: times(6, 0.2), backlog: 9}},
			[]int{6, 6}, "",
		},
		"too hot": {
			[]member{{work: []float64{3, 0.1, 0.1}, backlog: 9}, light},
			[]int{2, 5}, "is behind",
		},
		"too hot, alone": {
			[]member{{work: []float64{3}, backlog: 9}, light},
			[]int{1, 4}, "",
		},
		"no member limit": {
			[]member{
				{work: []float64{2, 0.3, 0.3}, backlog: 9, speed: 8, perPart: 1},
				{work: times(3, 0.3), speed: 8, perPart: 1},
			},
			[]int{3, 3}, "",
		},
		"slow member": {
			[]member{{work: times(4, 0.1), backlog: 2, speed: 0.25, slowdown: 4}, light, light},
			[]int{2, 5, 5}, "is behind",
		},
		"slow calls": {
			[]member{
				{work: times(2, 0.4), backlog: 2, speed: 1.2, perPart: 0.3, slowdown: 3},
				{work: times(2, 0.4), speed: 4, perPart: 1},
			},
			[]int{1, 3}, "too slow",
		},
		"shared slowdown": {
			[]member{
				{work: times(6, 0.1), backlog: 9, speed: 0.3, slowdown: 3},
				{work: times(2, 0.1), speed: 0.3, slowdown: 3, delay: 4},
			},
			[]int{6, 2}, "",
		},
		"two large ones": {
			[]member{
				{work: []float64{0.7, 0.6}, backlog: 1},
				{work: times(7, 0.1)},
				{work: times(7, 0.1)},
				{work: times(7, 0.1)},
			},
			[]int{2, 5, 8, 8}, "is behind",
		},
		"joins": {
			[]member{{work: []float64{0.3, 0.1, 0.1, 0.1}}, {}},
			[]int{3, 1}, "less than its share",
		},
		"joins when idle": {
			[]member{{work: []float64{1e-9, 0, 0, 0, 0, 0}}, {}},
			[]int{4, 2}, "less than its share",
		},
		"slow, tried": {
			[]member{light, light, {speed: 0.3, slowdown: 5}},
			[]int{3, 4, 1}, "less than its share",
		},
		"slow, not yet": {
			[]member{light, light, {speed: 0.1, slowdown: 10}},
			[]int{4, 4, 0}, "",
		},
		"draining": {
			[]member{{work: times(4, 0.1), draining: true}, light, {work: []float64{0.65}}},
			[]int{0, 7, 2}, "draining",
		},
		"capacity": {
			[]member{{work: times(8, 0.01)}, {work: times(8, 0.01), capacity: 3}},
			[]int{4, 12}, "less than its share",
		},
		"capacity, untrue": {
			[]member{{work: times(8, 0.08)}, {work: times(8, 0.08), capacity: 3}},
			[]int{6, 10}, "less than its share",
		},
	} {
		t.Run(name, func(t *testing.T) {
			g := groupOf(c.members...)
			a, err := load.Assignor{}.Assign(t.Context(), g)
			if err != nil {
				t.Fatal(err)
			}
			var counts []int
			for i := range g.Members {
				counts = append(counts, a.Count(g.Members[i].ID))
			}
			if !slices.Equal(counts, c.counts) {
				t.Errorf("members have %v partitions, want %v", counts, c.counts)
			}
			if why := firstMove(t, g, &a); !strings.Contains(why, c.why) || (why == "") != (c.why == "") {
				t.Errorf("the first move: %q; want %q", why, c.why)
			}
		})
	}
}

func firstMove(t *testing.T, g *strategy.Group, a *strategy.Assignment) string {
	for p := range g.Topics[0].Partitions {
		of := strategy.TopicPartition{Topic: "t", Partition: p}
		e, err := strategy.Explain(t.Context(), load.Assignor{}, g, a, of)
		if err != nil {
			t.Fatal(err)
		}
		if e.Fate != strategy.FateKept {
			return e.Why
		}
	}
	return ""
}

func TestWithoutMeasurementsAsSticky(t *testing.T) {
	g := groupOf(member{work: times(7, 0)}, member{work: times(1, 0)}, member{capacity: 2})
	got, err := load.Assignor{}.Assign(t.Context(), g)
	want, _ := sticky.Assignor{}.Assign(t.Context(), g)
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
}

func TestBurstyTrafficIsDividedAsStickyDoes(t *testing.T) {
	lucky := []float64{0.3, 0.1, 0.05, 0.05, 0.05, 0.05}
	for name, c := range map[string]struct {
		members []member
		same    bool
	}{
		"a join":         {[]member{{work: lucky, burst: 3}, {work: times(6, 0.02)}, {}}, true},
		"smooth traffic": {[]member{{work: lucky}, {work: times(6, 0.02)}, {}}, false},
		"after relief":   {[]member{{work: lucky, burst: 3}, {work: times(12, 0.02)}, {}}, false},
	} {
		g := groupOf(c.members...)
		got, err := load.Assignor{}.Assign(t.Context(), g)
		want, _ := sticky.Assignor{}.Assign(t.Context(), g)
		if err != nil || reflect.DeepEqual(got, want) != c.same {
			t.Errorf("%s: %+v, %v; sticky has %+v", name, got, err, want)
		}
		e, err := strategy.Explain(t.Context(), load.Assignor{}, g, &got, strategy.TopicPartition{Topic: "t"})
		if err != nil || strings.Contains(fmt.Sprint(e.Notes), "bursty") != c.same {
			t.Errorf("%s: the notes are %q, %v", name, e.Notes, err)
		}
	}
}

func drawGroup(t *rapid.T) *strategy.Group {
	number := rapid.SampledFrom([]float64{0, 0, 1e-40, 1e-9, 0.05, 0.1, 0.3, 0.7, 1, 3, 20, strategy.MaxWeight, -1})
	g := &strategy.Group{Generation: 2}
	for _, name := range []string{"a", "b"} {
		n := rapid.IntRange(0, 10).Draw(t, "partitions")
		topic := strategy.Topic{Name: name, Partitions: int32(n), Signals: map[string][]float64{}}
		for _, signal := range []string{strategy.SignalLoadWork, strategy.SignalLoadBacklog, strategy.SignalLoadCost} {
			topic.Signals[signal] = rapid.SliceOfN(number, n, n).Draw(t, signal)
		}
		g.Topics = append(g.Topics, topic)
	}
	for i := range rapid.IntRange(0, 5).Draw(t, "members") {
		m := strategy.Member{
			ID: fmt.Sprint("m", i), Generation: 1, Signals: map[string]float64{},
			Topics:   rapid.SampledFrom([][]string{{"a", "b"}, {"a", "b"}, {"a"}, {"b"}, {}}).Draw(t, "topics"),
			Capacity: rapid.SampledFrom([]int32{0, 0, 0, 4}).Draw(t, "capacity"),
			Draining: rapid.IntRange(0, 6).Draw(t, "draining") == 6,
		}
		for _, signal := range []string{
			strategy.SignalLoadSpeed, strategy.SignalLoadPartitionSpeed, strategy.SignalLoadSlowdown,
			strategy.SignalLoadDelay, strategy.SignalLoadBurst,
		} {
			m.Signals[signal] = number.Draw(t, signal)
		}
		g.Members = append(g.Members, m)
	}
	for _, topic := range g.Topics {
		for p := range topic.Partitions {
			if m := rapid.IntRange(0, 2*len(g.Members)).Draw(t, "owner") / 2; m < len(g.Members) {
				g.Members[m].Owned = append(g.Members[m].Owned,
					strategy.TopicPartitions{Topic: topic.Name, Partitions: []int32{p}})
			}
		}
	}
	return g
}

// Assignments are valid and reproducible for any signals. If the signals stay
// the same, repeated rebalances converge.
func TestAnySignals(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { comeToRest(t.Context(), t, drawGroup(t)) })
}

// Under bursty traffic, even counts must not bring back what relief has moved.
func TestCountsDoNotUndoRelief(t *testing.T) {
	g := groupOf(
		member{burst: 1},
		member{work: []float64{1, 0}},
		member{work: []float64{1, 1}},
		member{work: []float64{0, 1, 0, 0, 1, 1, 1}, speed: 100, perPart: 1, capacity: 4},
	)
	copy(g.Topics[0].Signals[strategy.SignalLoadBacklog][8:], times(3, 50))
	comeToRest(t.Context(), t, g)
}

// Relief would take such a partition away again.
func TestQuietPartitionsAvoidAMemberThatIsTooSlow(t *testing.T) {
	g := groupOf(member{work: []float64{0.9, 0.01, 0.01, 0.01}}, member{perPart: 0.001})
	owners := ownersWithin(t, g, strategy.Constraints{})
	if slices.Contains(owners, 1) {
		t.Errorf("the owners are %v", owners)
	}
}

func comeToRest(ctx context.Context, t rapid.TB, g *strategy.Group) {
	assignor := strategy.Cooperative(load.Assignor{})
	for round := 0; ; round++ {
		a, err := assignor.Assign(ctx, g)
		if err == nil {
			err = strategy.Validate(g, &a, strategy.ProtocolCooperative)
		}
		if err != nil || round == 30 {
			t.Fatalf("round %d: %v; %+v becomes %+v", round, err, g, a)
		}
		reversed := g.Clone()
		slices.Reverse(reversed.Members)
		if b, _ := assignor.Assign(ctx, reversed); !reflect.DeepEqual(a, b) {
			t.Fatalf("%+v; in reverse order %+v", a, b)
		}
		g = g.Clone()
		changed := a.Withholds()
		for i := range g.Members {
			m := &g.Members[i]
			changed = changed || !slices.EqualFunc(m.Owned, a.Members[m.ID], strategy.TopicPartitions.Equal)
			m.Owned, m.Expecting = a.Members[m.ID], nil
			for _, u := range a.Unassigned {
				if u.For == m.ID {
					m.Expecting = append(m.Expecting,
						strategy.TopicPartitions{Topic: u.Topic, Partitions: []int32{u.Partition}})
				}
			}
		}
		if !changed {
			return
		}
	}
}

// BenchmarkLarge compares the load and sticky assignors on 200 members and
// 10,000 partitions.
func BenchmarkLarge(b *testing.B) {
	for name, change := range map[string]func(i int, m *member){
		"calm":            func(int, *member) {},
		"a fifth is slow": func(i int, m *member) { m.speed, m.backlog = step(i%5 == 0, 0.4, 1), step(i%5 == 0, 3, 0) },
		"half drain":      func(i int, m *member) { m.draining = i%2 == 0 },
		"a fifth joins": func(i int, m *member) {
			m.work = nil
			if i%5 > 0 {
				m.work = times(63, 0.012)
			}
		},
	} {
		r, members := rand.New(rand.NewPCG(1, 1)), make([]member, 200)
		for i := range members {
			members[i].work = times(50, 0.014)
			change(i, &members[i])
			for p := range members[i].work {
				members[i].work[p] *= r.ExpFloat64()
			}
		}
		g := groupOf(members...)
		for _, a := range []strategy.Assignor{load.Assignor{}, sticky.Assignor{}} {
			b.Run(name+"/"+a.Name(), func(b *testing.B) {
				for b.Loop() {
					if _, err := a.Assign(b.Context(), g); err != nil {
						b.Fatal(err)
					}
				}
			})
		}
	}
}

func step(cond bool, yes, no float64) float64 {
	if cond {
		return yes
	}
	return no
}

func TestExplainsAPartitionThatTheAssignmentOmits(t *testing.T) {
	g := groupOf(member{work: times(1, 0.3)})
	e, err := load.Assignor{}.Explain(t.Context(), g, &strategy.Assignment{}, strategy.TopicPartition{Topic: "t"})
	if err != nil || e.Fate != strategy.FateUnassigned {
		t.Errorf("Fate, error = %s, %v, want %s", e.Fate, err, strategy.FateUnassigned)
	}
}
