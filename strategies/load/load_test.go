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
	work            []float64
	backlog         float64
	speed, slowdown float64 // the default is 1
	perPart         float64 // the speed for one partition; the default is speed
	delay, burst    float64
	capacity        int32
	draining        bool
}

// groupOf returns a group with one topic. The partitions are numbered in the
// order of their owners.
func groupOf(members ...member) *strategy.Group {
	g := &strategy.Group{Generation: 2}
	signals := map[string][]float64{}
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
				strategy.SignalLoadSpeed:          speed,
				strategy.SignalLoadPartitionSpeed: cmp.Or(m.perPart, speed),
				strategy.SignalLoadSlowdown:       cmp.Or(m.slowdown, 1),
				strategy.SignalLoadDelay:          m.delay,
				strategy.SignalLoadBurst:          m.burst,
			},
		})
	}

	g.Topics = []strategy.Topic{{Name: "t", Partitions: int32(len(signals[strategy.SignalLoadWork])), Signals: signals}}
	return g
}

func times(n int, work float64) []float64 { return slices.Repeat([]float64{work}, n) }

func TestAssign(t *testing.T) {
	light := member{work: times(4, 0.1)}
	cases := map[string]struct {
		members []member
		counts  []int  // each member's expected partition count
		why     string // text expected in the explanation of the first move
	}{
		"all keep up": {
			members: []member{{work: times(4, 0.23)}, {work: times(4, 0.01)}},
			counts:  []int{4, 4},
		},
		"a backlog alone": {
			members: []member{{work: times(4, 0.1), backlog: 2}, light},
			counts:  []int{4, 4},
		},
		"overloaded": { // a member takes one large partition in a round
			members: []member{{work: times(6, 0.2), backlog: 1}, light},
			counts:  []int{5, 5},
			why:     "is behind",
		},
		"overloaded, with small partitions": {
			members: []member{{work: times(30, 0.04), backlog: 1}, light},
			counts:  []int{27, 7},
			why:     "is behind",
		},
		"overloaded without a lasting backlog": {
			members: []member{{work: times(6, 0.2), delay: 9}, light},
			counts:  []int{6, 4},
		},
		"a backlog that others have cleared by themselves": {
			members: []member{{work: times(6, 0.2), backlog: 3}, {work: times(4, 0.1), burst: 5}},
			counts:  []int{6, 4},
		},
		"a backlog that has outlasted the member's own bursts": {
			members: []member{{work: times(6, 0.2), backlog: 3, burst: 5}, {work: times(4, 0.1), burst: 6}},
			counts:  []int{5, 5},
			why:     "is behind",
		},
		"the other has a delay too": {
			members: []member{{work: times(6, 0.2), backlog: 1}, {work: times(4, 0.1), delay: 2}},
			counts:  []int{6, 4},
		},
		"the other is nearly as busy": {
			members: []member{{work: times(20, 0.05), backlog: 1}, {work: times(18, 0.05)}},
			counts:  []int{20, 18},
		},
		"the other is busy, but far less so": {
			members: []member{{work: times(8, 0.2), backlog: 1}, {work: times(9, 0.1)}},
			counts:  []int{7, 10},
			why:     "is behind",
		},
		"at its limit, with more than its share of the partitions": {
			members: []member{{work: times(8, 0.125), burst: 4}, {work: times(5, 0.125)}},
			counts:  []int{7, 6},
			why:     "fewer partitions and less work",
		},
		"at its limit, but no record has waited": {
			members: []member{{work: times(8, 0.125)}, {work: times(5, 0.125)}},
			counts:  []int{8, 5},
		},
		"at its limit, but the counts are even": {
			members: []member{{work: times(8, 0.125), burst: 4}, {work: times(7, 0.05)}},
			counts:  []int{8, 7},
		},
		"at its limit, but the other's few partitions are busy": {
			members: []member{{work: times(8, 0.125), burst: 4}, {work: times(2, 0.35)}},
			counts:  []int{8, 2},
		},
		"the other is full": {
			members: []member{{work: times(8, 0.2), backlog: 1}, {work: times(10, 0.1)}},
			counts:  []int{8, 10},
		},
		"small ones go before one that would overload its new owner": {
			members: []member{
				{work: []float64{0.7, 0.07, 0.07, 0.07, 0.07, 0.07}, backlog: 1}, {work: times(4, 0.07)},
			},
			counts: []int{4, 6},
			why:    "is behind",
		},
		"quiet ones stay": {
			members: []member{{work: []float64{1.5, 0.001, 0.001}, backlog: 9, speed: 1.5, perPart: 1.5}, light},
			counts:  []int{3, 4},
		},
		"quiet ones are spread in a join": {
			members: []member{{work: append(times(10, 0), 0.3, 0.3)}, {work: times(11, 0)}, {}},
			counts:  []int{8, 7, 8},
			why:     "less than its share",
		},
		"quiet ones are spread in a drain": {
			members: []member{
				{work: times(10, 0), draining: true}, {work: []float64{0.7}}, {work: []float64{0.1}},
			},
			counts: []int{0, 6, 6},
			why:    "draining",
		},
		"equally behind": {
			members: []member{{work: times(6, 0.2), backlog: 9}, {work: times(6, 0.2), backlog: 9}},
			counts:  []int{6, 6},
		},
		"a partition that is too busy for any member": {
			members: []member{{work: []float64{3, 0.1, 0.1}, backlog: 9}, light},
			counts:  []int{2, 5},
			why:     "is behind",
		},
		"such a partition that has a member to itself": {
			members: []member{{work: []float64{3}, backlog: 9}, light},
			counts:  []int{1, 4},
		},
		"no member limit": {
			members: []member{
				{work: []float64{2, 0.3, 0.3}, backlog: 9, speed: 8, perPart: 1},
				{work: times(3, 0.3), speed: 8, perPart: 1},
			},
			counts: []int{3, 3},
		},
		"slow member": {
			members: []member{{work: times(4, 0.1), backlog: 2, speed: 0.25, slowdown: 4}, light, light},
			counts:  []int{2, 5, 5},
			why:     "is behind",
		},
		"slow calls": {
			members: []member{
				{work: times(2, 0.4), backlog: 2, speed: 1.2, perPart: 0.3, slowdown: 3},
				{work: times(2, 0.4), speed: 4, perPart: 1},
			},
			counts: []int{1, 3},
			why:    "too slow",
		},
		"shared slowdown": {
			members: []member{
				{work: times(6, 0.1), backlog: 9, speed: 0.3, slowdown: 3},
				{work: times(2, 0.1), speed: 0.3, slowdown: 3, delay: 4},
			},
			counts: []int{6, 2},
		},
		"two large ones": {
			members: []member{
				{work: []float64{0.7, 0.6}, backlog: 1},
				{work: times(7, 0.1)},
				{work: times(7, 0.1)},
				{work: times(7, 0.1)},
			},
			counts: []int{2, 5, 8, 8},
			why:    "is behind",
		},
		"joins": {
			members: []member{{work: []float64{0.3, 0.1, 0.1, 0.1}}, {}},
			counts:  []int{3, 1},
			why:     "less than its share",
		},
		"joins when idle": {
			members: []member{{work: []float64{1e-9, 0, 0, 0, 0, 0}}, {}},
			counts:  []int{4, 2},
			why:     "less than its share",
		},
		"a slow member without partitions is tried": {
			members: []member{light, light, {speed: 0.3, slowdown: 5}},
			counts:  []int{3, 4, 1},
			why:     "less than its share",
		},
		"a very slow member without partitions is not tried": {
			members: []member{light, light, {speed: 0.1, slowdown: 10}},
			counts:  []int{4, 4, 0},
		},
		"draining": {
			members: []member{{work: times(4, 0.1), draining: true}, light, {work: []float64{0.65}}},
			counts:  []int{0, 7, 2},
			why:     "draining",
		},
		"capacity": {
			members: []member{{work: times(8, 0.01)}, {work: times(8, 0.01), capacity: 3}},
			counts:  []int{4, 12},
			why:     "less than its share",
		},
		"a capacity that would overload the member": {
			members: []member{{work: times(8, 0.08)}, {work: times(8, 0.08), capacity: 3}},
			counts:  []int{6, 10},
			why:     "less than its share",
		},
	}

	for name, c := range cases {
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
				t.Errorf("reason for the first move = %q, want %q", why, c.why)
			}
		})
	}
}

// firstMove explains the first partition that changes owner. It returns "" if
// none does.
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

func TestAssignsAsStickyWithoutMeasurements(t *testing.T) {
	g := groupOf(member{work: times(7, 0)}, member{work: times(1, 0)}, member{capacity: 2})
	want, _ := sticky.Assignor{}.Assign(t.Context(), g)

	got, err := load.Assignor{}.Assign(t.Context(), g)

	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("Assign = %+v, %v, want %+v", got, err, want)
	}
}

func TestBurstyTrafficIsDividedAsStickyDoes(t *testing.T) {
	skewed := []float64{0.3, 0.1, 0.05, 0.05, 0.05, 0.05}
	cases := map[string]struct {
		members  []member
		asSticky bool
	}{
		"a join": {
			members:  []member{{work: skewed, burst: 3}, {work: times(6, 0.02)}, {}},
			asSticky: true,
		},
		"smooth traffic": {members: []member{{work: skewed}, {work: times(6, 0.02)}, {}}},
		"after relief":   {members: []member{{work: skewed, burst: 3}, {work: times(12, 0.02)}, {}}},
	}

	for name, c := range cases {
		g := groupOf(c.members...)
		bySticky, _ := sticky.Assignor{}.Assign(t.Context(), g)

		got, err := load.Assignor{}.Assign(t.Context(), g)
		if err != nil || reflect.DeepEqual(got, bySticky) != c.asSticky {
			t.Errorf("%s: Assign = %+v, %v, want equal to sticky's %+v: %t", name, got, err, bySticky, c.asSticky)
		}

		e, err := strategy.Explain(t.Context(), load.Assignor{}, g, &got, strategy.TopicPartition{Topic: "t"})
		if err != nil || strings.Contains(fmt.Sprint(e.Notes), "bursty") != c.asSticky {
			t.Errorf("%s: Notes = %q, %v, want a note on bursty traffic: %t", name, e.Notes, err, c.asSticky)
		}
	}
}

// drawGroup draws a group whose signals include extreme and invalid values.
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
func TestConvergesWithAnySignals(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { checkConverges(t.Context(), t, drawGroup(t)) })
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

	checkConverges(t.Context(), t, g)
}

// Relief would take such a partition away again.
func TestQuietPartitionsAvoidAMemberThatIsTooSlow(t *testing.T) {
	g := groupOf(member{work: []float64{0.9, 0.01, 0.01, 0.01}}, member{perPart: 0.001})

	owners := ownersWithin(t, g, strategy.Constraints{})

	if slices.Contains(owners, 1) {
		t.Errorf("owners = %v, want none to be member 1", owners)
	}
}

// checkConverges runs cooperative rounds until nothing changes. Each must be
// valid, and independent of the order of the members.
func checkConverges(ctx context.Context, t rapid.TB, g *strategy.Group) {
	assignor := strategy.Cooperative(load.Assignor{})
	for round := 0; ; round++ {
		a, err := assignor.Assign(ctx, g)
		if err == nil {
			err = strategy.Validate(g, &a, strategy.ProtocolCooperative)
		}
		if err != nil {
			t.Fatalf("round %d: error = %v, want a valid assignment; %+v becomes %+v", round, err, g, a)
		}
		if round == 30 {
			t.Fatalf("%+v becomes %+v in round %d, want the group stable by then", g, a, round)
		}

		reversed := g.Clone()
		slices.Reverse(reversed.Members)
		if b, _ := assignor.Assign(ctx, reversed); !reflect.DeepEqual(a, b) {
			t.Fatalf("with the members reversed, Assign = %+v, want %+v", b, a)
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
	situations := map[string]func(i int, m *member){
		"calm": func(int, *member) {},
		"a fifth is slow": func(i int, m *member) {
			if i%5 == 0 {
				m.speed, m.backlog = 0.4, 3
			}
		},
		"half drain": func(i int, m *member) { m.draining = i%2 == 0 },
		"a fifth joins": func(i int, m *member) {
			m.work = nil
			if i%5 > 0 {
				m.work = times(63, 0.012)
			}
		},
	}

	for name, change := range situations {
		random := rand.New(rand.NewPCG(1, 1))
		members := make([]member, 200)
		for i := range members {
			members[i].work = times(50, 0.014)
			change(i, &members[i])
			for p := range members[i].work {
				members[i].work[p] *= random.ExpFloat64()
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

func TestExplainsAPartitionThatTheAssignmentOmits(t *testing.T) {
	g := groupOf(member{work: times(1, 0.3)})

	e, err := load.Assignor{}.Explain(t.Context(), g, &strategy.Assignment{}, strategy.TopicPartition{Topic: "t"})

	if err != nil || e.Fate != strategy.FateUnassigned {
		t.Errorf("Fate, error = %s, %v, want %s", e.Fate, err, strategy.FateUnassigned)
	}
}
