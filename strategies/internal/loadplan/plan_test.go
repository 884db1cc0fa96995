package loadplan

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A member is a member's state before a plan.
type member struct {
	work         []float64 // of each of its partitions
	backlog      float64   // of each partition, in seconds of its arrivals
	speed        float64   // the default is 1
	slowdown     float64   // the default is 1/speed
	delay, burst float64
	rack         string // the replicas are in the rack "near"
	capacity     int32
	draining     bool
	left         bool // it is not in the group, so its partitions have no owner
}

func times(n int, work float64) []float64 { return slices.Repeat([]float64{work}, n) }

// tableOf returns a measured group with one topic. The partitions are numbered
// in the order of their owners.
func tableOf(t *testing.T, members ...member) *strategy.Table {
	t.Helper()
	g := &strategy.Group{Generation: 2}
	var work, backlog []float64
	for _, m := range members {
		var owned []int32
		for _, w := range m.work {
			owned = append(owned, int32(len(work)))
			work = append(work, w)
			backlog = append(backlog, w*m.backlog)
		}
		if m.left {
			continue
		}

		speed := cmp.Or(m.speed, 1)
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprint("m", len(g.Members)), Topics: []string{"t"},
			Rack: m.rack, Capacity: m.capacity, Draining: m.draining,
			Generation: 1, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: owned}},
			Signals: map[string]float64{
				strategy.SignalLoadSpeed:    speed,
				strategy.SignalLoadSlowdown: cmp.Or(m.slowdown, 1/speed),
				strategy.SignalLoadDelay:    m.delay,
				strategy.SignalLoadBurst:    m.burst,
			},
		})
	}

	g.Topics = []strategy.Topic{{
		Name:       "t",
		Partitions: int32(len(work)),
		Racks:      slices.Repeat([][]string{{"near"}}, len(work)),
		Signals:    map[string][]float64{strategy.SignalLoadWork: work, strategy.SignalLoadBacklog: backlog},
	}}
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// planOf returns a plan without moves.
func planOf(t *testing.T, c strategy.Constraints, members ...member) *plan {
	t.Helper()
	table := tableOf(t, members...)
	return newPlan(table, workload.ModelOf(table), c)
}

// A move is a partition with its new owner.
type move struct {
	partition, to int32
	why           cause
}

// A stepCase is a group, and the moves that one step of a plan makes in it.
type stepCase struct {
	members []member
	within  strategy.Constraints
	want    []move
}

// checkStep runs one step of a plan on each case.
func checkStep(t *testing.T, step func(*plan, context.Context), cases map[string]stepCase) {
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			p := planOf(t, c.within, c.members...)

			step(p, t.Context())

			var got []move
			for i, why := range p.causes {
				if why != causeNone {
					got = append(got, move{partition: int32(i), to: p.owner[i], why: why})
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("moves = %+v, want %+v", got, c.want)
			}
			checkTotals(t, p)
		})
	}
}

// checkTotals compares the totals that moves update with the owners.
func checkTotals(t *testing.T, p *plan) {
	t.Helper()
	for m := range int32(len(p.Members)) {
		var load float64
		var count int32
		for i, owner := range p.owner {
			if owner == m {
				load += p.Members[m].Utilisation(p.demandOf(int32(i)))
				count++
			}
		}

		if math.Abs(p.load[m]-load) > rounding || p.count[m] != count {
			t.Errorf("load and count of member %d = %v and %d, want %v and %d", m, p.load[m], p.count[m], load, count)
		}
	}
}

func limit(n int) strategy.Constraints {
	return strategy.Constraints{Limit: func(int) int { return n }}
}

func leaving(work ...float64) member { return member{work: work, draining: true} }

func TestPlace(t *testing.T) {
	place := func(p *plan, ctx context.Context) {
		_, err := p.place(ctx, p.underused())
		if err != nil {
			t.Errorf("error = %v, want nil", err)
		}
	}
	far := member{work: times(1, 0.1), rack: "far"}
	near := member{work: times(1, 0.4), rack: "near"}

	checkStep(t, place, map[string]stepCase{
		"the largest goes to the least loaded": {
			members: []member{leaving(0.2, 0.4), {work: times(1, 0.1)}, {work: times(1, 0.2)}},
			want:    []move{{partition: 0, to: 2, why: causeUnowned}, {partition: 1, to: 1, why: causeUnowned}},
		},
		"a quiet one goes by count": {
			members: []member{leaving(0), {work: []float64{0.1, 0}}, {work: times(1, 0.7)}},
			want:    []move{{partition: 0, to: 2, why: causeUnowned}},
		},
		"the only eligible member makes room": {
			members: []member{leaving(0.2), {work: times(1, 0.1)}, {}},
			within: strategy.Constraints{
				Limit:    limit(1).Limit,
				Eligible: func(m, i int) bool { return m == 1 || i == 1 },
			},
			want: []move{{partition: 0, to: 1, why: causeLimit}, {partition: 1, to: 2, why: causeLimit}},
		},
		"a member at its limit gets none": {
			members: []member{leaving(0.2), {work: times(2, 0.1)}, {work: times(1, 0.5)}},
			within:  limit(2),
			want:    []move{{partition: 0, to: 2, why: causeUnowned}},
		},
		"other partitions stay": {
			members: []member{{work: times(1, 0.1)}, {work: times(1, 0.2)}, leaving(0.3)},
			want:    []move{{partition: 2, to: 0, why: causeUnowned}},
		},
		"a slower member gets one that it can keep up with": {
			members: []member{leaving(0.1), {work: times(1, 0.05), speed: 0.5}, {work: times(1, 0.5)}},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
		"a quiet one goes to the first member if that has the fewest": {
			members: []member{{work: times(1, 0.7)}, {work: []float64{0.1, 0}}, leaving(0)},
			want:    []move{{partition: 3, to: 0, why: causeUnowned}},
		},
		"a tenth of the mean demand is still quiet": {
			members: []member{leaving(0.1), {work: times(1, 1.9), speed: 2}, {work: times(2, 1), speed: 8}},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
		"a unit may have more work than one partition can": {
			members: []member{leaving(0.6, 0.6), {}},
			within:  strategy.Constraints{Together: func(int) string { return "both" }},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}, {partition: 1, to: 1, why: causeUnowned}},
		},
		"the last room goes to a partition without an owner": {
			members: []member{leaving(0.4), {work: times(1, 0.2), left: true}, {}},
			within:  limit(1),
			want:    []move{{partition: 0, to: 0, why: causeLimit}, {partition: 1, to: 1, why: causeUnowned}},
		},
		"the last room goes to the largest": {
			members: []member{leaving(0.4, 0.1), {}},
			within:  limit(1),
			want:    []move{{partition: 0, to: 1, why: causeUnowned}, {partition: 1, to: 0, why: causeLimit}},
		},
		"the last room goes to the largest, which comes second": {
			members: []member{leaving(0.1, 0.4), {}},
			within:  limit(1),
			want:    []move{{partition: 0, to: 0, why: causeLimit}, {partition: 1, to: 1, why: causeUnowned}},
		},
		"its rack comes before the least loaded": {
			members: []member{leaving(0.3), far, near},
			want:    []move{{partition: 0, to: 2, why: causeUnowned}},
		},
		"a member without partitions comes before its rack": {
			members: []member{leaving(0.3), {rack: "far"}, near},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
		"the member in its rack lacks room": {
			members: []member{leaving(0.3), far, {work: times(1, 0.6), rack: "near"}},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
		"the member in its rack has a delay": {
			members: []member{leaving(0.3), far, {work: near.work, rack: "near", delay: 2}},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
		"a member without a rack is local": {
			members: []member{leaving(0.3), {work: far.work}, near},
			want:    []move{{partition: 0, to: 1, why: causeUnowned}},
		},
	})
}

func TestPlaceReportsWhetherAnyOwnerIsNew(t *testing.T) {
	// With a limit of 1, the draining member must keep its partition.
	for most, want := range map[int]bool{1: false, 2: true} {
		p := planOf(t, limit(most), member{work: times(1, 0.1)}, leaving(0.2))

		got, err := p.place(t.Context(), nil)

		if err != nil || got != want {
			t.Errorf("with a limit of %d, place = %t, %v, want %t", most, got, err, want)
		}
	}
}

func TestFill(t *testing.T) {
	fill := func(p *plan, ctx context.Context) { p.fill(ctx, p.underused(), false) }

	checkStep(t, fill, map[string]stepCase{
		"a new member takes from the most loaded": {
			members: []member{{work: times(2, 0.2)}, {work: times(2, 0.4)}, {}},
			want:    []move{{partition: 2, to: 2, why: causeFill}},
		},
		"a slow member is tried with the lightest": {
			members: []member{{work: []float64{0.3, 0.1, 0.3}}, {work: times(2, 0.3)}, {speed: 0.5}},
			want:    []move{{partition: 1, to: 2, why: causeFill}},
		},
		"a new member gets its share of the quiet ones": {
			members: []member{{work: []float64{0.5, 0, 0}}, {}},
			want:    []move{{partition: 1, to: 1, why: causeFill}},
		},
		"a member with little work gets no more": {
			members: []member{{work: times(4, 0.2)}, {work: times(1, 0.1)}},
		},
		"of two equally loaded members, the first gives": {
			members: []member{{work: times(2, 0.4)}, {work: times(2, 0.4)}, {}},
			want:    []move{{partition: 0, to: 2, why: causeFill}},
		},
		"a member keeps its only partition": {
			members: []member{{work: times(1, 0.4)}, {speed: 2, slowdown: 1}},
		},
		"a new member takes one that is above its share": {
			members: []member{{work: times(2, 0.6)}, {work: times(1, 0.1)}, {}},
			want:    []move{{partition: 0, to: 2, why: causeFill}},
		},
		"a new member takes only what it is eligible for": {
			members: []member{{work: times(2, 0.4)}, {}},
			within:  strategy.Constraints{Eligible: func(m, i int) bool { return m == 0 || i == 1 }},
			want:    []move{{partition: 1, to: 1, why: causeFill}},
		},
		"a member with more capacity fills up to its share": {
			members: []member{{work: times(4, 0.05)}, {work: times(2, 0.05), capacity: 3}},
			want:    []move{{partition: 0, to: 1, why: causeFill}, {partition: 1, to: 1, why: causeFill}},
		},
		"a slow member is not tried with another's only partition": {
			members: []member{{work: times(1, 0.1)}, {work: times(2, 0.3)}, {speed: 0.5}},
			want:    []move{{partition: 1, to: 2, why: causeFill}},
		},
		"a member that is too slow for the lightest is not tried": {
			members: []member{{work: times(2, 0.3)}, {work: times(2, 0.3)}, {speed: 0.25}},
		},
		"the first quiet one moves": {
			members: []member{{work: []float64{0, 0, 0.5}}, {}},
			want:    []move{{partition: 0, to: 1, why: causeFill}},
		},
		"a single quiet one stays": {
			members: []member{{work: []float64{0.5, 0}}, {}},
		},
	})
}

func TestRelieve(t *testing.T) {
	behind := member{work: times(4, 0.25), backlog: 1}
	light := member{work: times(4, 0.1)}
	slow := member{work: times(1, 0.3), backlog: 1, speed: 0.2}

	checkStep(t, (*plan).relieve, map[string]stepCase{
		"the least loaded takes": {
			members: []member{behind, {work: times(4, 0.12)}, light},
			want:    []move{{partition: 0, to: 2, why: causeOverload}},
		},
		"no backlog":                {members: []member{{work: behind.work}, light}},
		"the other has a delay":     {members: []member{behind, {work: light.work, delay: 2}}},
		"the other has long bursts": {members: []member{behind, {work: light.work, burst: 2}}},
		"the other is nearly as busy": {
			members: []member{{work: times(50, 0.02), backlog: 1}, {work: times(2, 0.43)}},
		},
		"a member takes one large partition": {
			members: []member{{work: times(8, 0.2), backlog: 1}, {work: times(1, 0.1)}},
			want:    []move{{partition: 0, to: 1, why: causeOverload}},
		},
		"too slow for its only partition": {
			members: []member{slow, light},
			want:    []move{{partition: 0, to: 1, why: causeTooSlow}},
		},
		"members at their limit trade": {
			members: []member{behind, light},
			within:  limit(4),
			want:    []move{{partition: 0, to: 1, why: causeOverload}, {partition: 4, to: 0, why: causeMakeRoom}},
		},
		"the other makes room for a large one": {
			members: []member{{work: times(2, 0.55), backlog: 1}, {work: []float64{0.4, 0.3}}},
			want:    []move{{partition: 1, to: 1, why: causeOverload}, {partition: 3, to: 0, why: causeMakeRoom}},
		},
		"an exchange that does not help is undone": {
			members: []member{{work: times(2, 0.55), backlog: 1}, {work: []float64{0.5, 0.3}}},
		},
		"a member takes small ones up to 15 % of its capacity": {
			// A backlog of 30 s doubles the demand, to 7.5 % for each.
			members: []member{{work: times(16, 0.0375), backlog: 30}, {work: times(1, 0.1)}},
			want:    []move{{partition: 0, to: 1, why: causeOverload}, {partition: 1, to: 1, why: causeOverload}},
		},
		"a small gain is not worth overloading the other": {
			members: []member{{work: times(10, 0.1), backlog: 1}, {work: times(1, 0.84)}},
		},
		"a partition that is too busy for any member stays": {
			members: []member{{work: times(1, 3), backlog: 9}, light},
		},
		"too slow, but without a backlog": {
			members: []member{{work: slow.work, speed: slow.speed}, light},
		},
		"at 90 % of its speed, a member is not too slow": {
			members: []member{{work: times(1, 0.45), backlog: 1, speed: 0.5}, light},
			want:    []move{{partition: 0, to: 1, why: causeOverload}},
		},
		"too slow, and the first member is faster": {
			members: []member{light, slow},
			want:    []move{{partition: 4, to: 0, why: causeTooSlow}},
		},
		"too slow, and the member in its rack has a delay": {
			members: []member{slow, {work: light.work, rack: "far"}, {work: light.work, rack: "near", delay: 2}},
			want:    []move{{partition: 0, to: 1, why: causeTooSlow}},
		},
		"a member with a delay does not trade": {
			members: []member{behind, {work: light.work, delay: 2}},
			within:  limit(4),
		},
		"trading stops once the member keeps up": {
			members: []member{behind, light, light},
			within:  limit(4),
			want:    []move{{partition: 0, to: 1, why: causeOverload}, {partition: 4, to: 0, why: causeMakeRoom}},
		},
		"trading goes on until the member keeps up": {
			members: []member{{work: times(4, 0.3), backlog: 1}, light, light},
			within:  limit(4),
			want: []move{
				{partition: 0, to: 1, why: causeOverload}, {partition: 1, to: 2, why: causeOverload},
				{partition: 4, to: 0, why: causeMakeRoom}, {partition: 8, to: 0, why: causeMakeRoom},
			},
		},
	})
}

func TestGiveBack(t *testing.T) {
	crowded := member{work: times(8, 0.12), burst: 2, rack: "far"}
	far := member{work: times(4, 0.12), rack: "far"}

	checkStep(t, (*plan).giveBack, map[string]stepCase{
		"crowded": {
			members: []member{crowded, far},
			want:    []move{{partition: 0, to: 1, why: causeCrowded}},
		},
		"no record has waited":    {members: []member{{work: crowded.work}, far}},
		"below its limit":         {members: []member{{work: times(8, 0.11), burst: 2}, far}},
		"the other has one fewer": {members: []member{crowded, {work: times(7, 0.05)}}},
		"the other lacks room":    {members: []member{crowded, {work: times(4, 0.18)}}},
		"the partition's rack comes first": {
			members: []member{crowded, far, {work: times(5, 0.12), rack: "near"}},
			want:    []move{{partition: 0, to: 2, why: causeCrowded}},
		},
		"but not before the counts": {
			members: []member{crowded, far, {work: times(7, 0.08), rack: "near"}},
			want:    []move{{partition: 0, to: 1, why: causeCrowded}},
		},
		"the other has two fewer": {
			members: []member{{work: times(6, 0.05)}, crowded},
			want:    []move{{partition: 6, to: 0, why: causeCrowded}},
		},
		"quiet ones stay": {
			members: []member{{work: []float64{0.5, 0.5, 0.01, 0.01}, burst: 2}, {work: times(1, 0.5)}},
		},
	})
}

func TestHasEvenCounts(t *testing.T) {
	owning := func(n int) member { return member{work: times(n, 0.1)} }
	cases := map[string]struct {
		members []member
		want    bool
	}{
		"after one move":    {members: []member{owning(3), owning(5)}, want: true},
		"a member with one": {members: []member{owning(1), owning(3)}, want: true},
		"after two moves":   {members: []member{owning(2), owning(6)}, want: false},
		"a new member":      {members: []member{owning(4), owning(4), {}}, want: true},
		"an emptied member that is 1.5 times slower": {
			members: []member{owning(4), owning(4), {slowdown: 1.5}},
			want:    false,
		},
		"an emptied slow member": {members: []member{owning(4), owning(4), {speed: 0.5}}, want: false},
	}

	for name, c := range cases {
		got := planOf(t, strategy.Constraints{}, c.members...).hasEvenCounts()
		if got != c.want {
			t.Errorf("%s: hasEvenCounts() = %v, want %v", name, got, c.want)
		}
	}
}
