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
	delay, burst float64
	rack         string // the replicas are in the rack "near"
	draining     bool
}

func times(n int, work float64) []float64 { return slices.Repeat([]float64{work}, n) }

// planOf returns a plan without moves. The partitions are numbered in the order
// of their owners.
func planOf(t *testing.T, c strategy.Constraints, members ...member) *plan {
	t.Helper()
	g := &strategy.Group{Generation: 2}
	model := &workload.Model{}
	for i, m := range members {
		var owned []int32
		for _, work := range m.work {
			owned = append(owned, int32(len(model.Work)))
			model.Work = append(model.Work, work)
			model.Backlog = append(model.Backlog, work*m.backlog)
		}

		speed := cmp.Or(m.speed, 1)
		model.Members = append(model.Members,
			workload.Member{Speed: speed, PartitionSpeed: speed, Slowdown: 1 / speed, Delay: m.delay, Burst: m.burst})
		g.Members = append(g.Members, strategy.Member{
			ID: fmt.Sprint("m", i), Topics: []string{"t"}, Rack: m.rack, Draining: m.draining,
			Generation: 1, Owned: []strategy.TopicPartitions{{Topic: "t", Partitions: owned}},
		})
	}

	racks := slices.Repeat([][]string{{"near"}}, len(model.Work))
	g.Topics = []strategy.Topic{{Name: "t", Partitions: int32(len(model.Work)), Racks: racks}}
	table, err := strategy.Tabulate(g)
	if err != nil {
		t.Fatal(err)
	}
	return newPlan(table, model, c)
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

func TestPlace(t *testing.T) {
	place := func(p *plan, ctx context.Context) {
		_, err := p.place(ctx, nil)
		if err != nil {
			t.Errorf("error = %v, want nil", err)
		}
	}
	leaving := func(work ...float64) member { return member{work: work, draining: true} }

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
	})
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
	})
}

func TestRelieve(t *testing.T) {
	behind := member{work: times(4, 0.25), backlog: 1}
	light := member{work: times(4, 0.1)}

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
			members: []member{{work: times(1, 0.3), backlog: 1, speed: 0.2}, light},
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
	})
}

func TestHasEvenCounts(t *testing.T) {
	owning := func(n int) member { return member{work: times(n, 0.1)} }
	cases := map[string]struct {
		members []member
		want    bool
	}{
		"after one move":         {members: []member{owning(3), owning(5)}, want: true},
		"a member with one":      {members: []member{owning(1), owning(3)}, want: true},
		"after two moves":        {members: []member{owning(2), owning(6)}, want: false},
		"a new member":           {members: []member{owning(4), owning(4), {}}, want: true},
		"an emptied slow member": {members: []member{owning(4), owning(4), {speed: 0.5}}, want: false},
	}

	for name, c := range cases {
		got := planOf(t, strategy.Constraints{}, c.members...).hasEvenCounts()
		if got != c.want {
			t.Errorf("%s: hasEvenCounts() = %v, want %v", name, got, c.want)
		}
	}
}
