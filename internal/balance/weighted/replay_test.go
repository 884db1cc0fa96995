package weighted

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
)

// A replay reruns the solver's journal and checks that each step's recorded
// reason was true at the time. It computes loads and thresholds independently
// of the solver.
type replay struct {
	t      *testing.T
	s      *solver
	owner  []int32
	load   []float64
	byItem [][]int32 // member -> items, in any order
}

func newReplay(t *testing.T, s *solver) *replay {
	r := &replay{t: t, s: s, owner: make([]int32, len(s.item)), load: make([]float64, s.p.Members), byItem: make([][]int32, s.p.Members)}
	for i := range s.item {
		r.owner[i] = s.item[i].owner
	}
	for _, move := range slices.Backward(s.journal) {
		r.owner[move.item] = move.from
	}
	for i, o := range r.owner {
		if o != None {
			r.load[o] += float64(s.item[i].weight)
			r.byItem[o] = append(r.byItem[o], int32(i))
		}
	}
	return r
}

func (r *replay) ratio(m int32) float64 { return r.load[m] / r.s.capacity[m] }

func (r *replay) noise(items []int32) float64 {
	sum, squares := 0.0, 0.0
	for _, i := range items {
		w := float64(r.s.item[i].weight)
		sum += w
		squares += w * w
	}
	return r.s.o.noise * math.Min(sum, 3.5*math.Sqrt(squares/3))
}

func (r *replay) moveItem(e *entry) {
	if r.owner[e.item] != e.from {
		r.t.Fatalf("owner of item %d = %d, want the giver of %+v", e.item, r.owner[e.item], e)
	}
	w := float64(r.s.item[e.item].weight)
	if e.from != None {
		r.load[e.from] -= w
		for k, i := range r.byItem[e.from] {
			if i == e.item {
				r.byItem[e.from] = append(r.byItem[e.from][:k:k], r.byItem[e.from][k+1:]...)
				break
			}
		}
	}
	r.owner[e.item] = e.to
	r.load[e.to] += w
	r.byItem[e.to] = append(r.byItem[e.to], e.item)
}

const rounding = 1e-9

// A relief is a series of steps that unloaded one member.
type relief struct {
	member int32
	before float64
	given  []int32
}

// run checks every step.
func (r *replay) run() {
	s, now := r.s, relief{member: None}
	finish := func() {
		if now.member == None {
			return
		}
		fall := now.before - r.load[now.member]
		least := s.o.gain*math.Min(now.before, s.target[now.member]) + r.noise(now.given)
		if !s.o.strict && fall < least*(1-rounding) {
			r.t.Fatalf("member %d gave up %v, from %v to %v: fall = %v, want at least %v",
				now.member, now.given, now.before, r.load[now.member], fall, least)
		}
		now = relief{member: None}
	}
	for k := 0; k < len(s.journal); {
		first, end := &s.journal[k], k+1
		for end < len(s.journal) && s.journal[end].cause.step == first.cause.step {
			end++
		}
		step := s.journal[k:end]
		reason, a := first.cause.reason, first.cause.member
		sheds := reason == Shed || reason == Swapped || reason == Chained || reason == Divided
		if now.member != None && (!sheds || a != now.member || first.free) {
			finish()
		}
		if sheds && !first.free {
			if now.member == None {
				now = relief{member: a, before: r.load[a]}
				trigger := s.target[a]*(1+math.Max(s.o.tolerance, s.o.gain)) + r.noise(r.byItem[a])
				if !s.o.strict && r.load[a] <= trigger*(1-rounding) {
					r.t.Fatalf("load of member %d = %v, want above its trigger %v", a, r.load[a], trigger)
				}
			}
			for i := range step {
				now.given = append(now.given, step[i].item)
			}
		}
		r.step(step, reason, a)
		k = end
	}
	finish()
	for m := range r.load {
		if r.load[m] != float64(s.load[m]) {
			r.t.Fatalf("load of member %d = %d, want the replayed %v", m, s.load[m], r.load[m])
		}
	}
}

func (r *replay) step(step []entry, reason Reason, a int32) {
	s, before := r.s, 0.0
	switch reason {
	case Placed:
		r.placed(&step[0])
	case Pulled:
		before = r.ratio(step[0].from)
		if len(step) != 1 || step[0].to != a || r.load[a]+float64(s.item[step[0].item].weight) > s.target[a]*(1+rounding) {
			r.t.Fatalf("pull = %+v, want one transfer to member %d, within its target %v", step, a, s.target[a])
		}
	case Shed, Swapped, Chained, Divided:
		before = r.ratio(a)
		if r.load[a] <= s.target[a]*(1+s.o.tolerance)*(1-rounding) && !s.o.strict {
			r.t.Fatalf("load of member %d = %v, want above the tolerance of its target %v", a, r.load[a], s.target[a])
		}
	}
	for i := range step {
		if e := &step[i]; e.cause.toLoad[0] != int64(r.load[e.to]) {
			r.t.Fatalf("transfer = %+v, want the load %v before it", e, r.load[e.to])
		}
	}
	was := map[int32]float64{} // load/capacity of each receiver before the step
	for i := range step {
		was[step[i].to] = r.ratio(step[i].to)
	}
	for i := range step {
		e := &step[i]
		if step[i].free && s.item[e.item].home == e.from {
			r.t.Fatalf("transfer from the item's home = %+v, want it not free", e)
		}
		r.moveItem(e)
	}
	for i := range step {
		e := &step[i]
		if e.cause.toLoad[1] != int64(r.load[e.to]) || e.from != None && e.cause.giverLoad[1] != int64(r.load[e.from]) {
			r.t.Fatalf("transfer = %+v, want the loads after it to match %v", e, r.load)
		}
		rises := r.ratio(e.to) > was[e.to] || e.to == a
		if before > 0 && (r.ratio(a) >= before && reason != Pulled || rises && r.ratio(e.to) >= before) {
			r.t.Fatalf("%s: ratios = %v and %v, want below %v: %+v", reason, r.ratio(e.to), r.ratio(a), before, e)
		}
	}
	r.shape(step, reason, a)
}

// shape checks that a step's transfers match its recorded reason, such as two
// transfers for a swap.
func (r *replay) shape(step []entry, reason Reason, a int32) {
	ok := true
	switch reason {
	case Shed:
		ok = len(step) == 1 && step[0].from == a
	case Swapped:
		ok = len(step) == 2 && step[0].from == a && step[1].to == a && step[0].to == step[1].from
	case Chained:
		for i := 1; i < len(step); i++ {
			ok = ok && step[i].to == step[i-1].from
		}
		ok = ok && step[len(step)-1].from == a
	case Divided:
		for _, e := range step {
			ok = ok && (e.from == a || e.to == a)
		}
	case Returned:
		ok = len(step) == 2 && step[0].to == a && r.s.item[step[0].item].home == a
	case 0:
		ok = len(step) == 1 && r.s.item[step[0].item].home == a
	}
	if !ok {
		r.t.Fatalf("step of member %d = %+v, want the shape of %s", a, step, reason)
	}
}

// placed checks that the item went to the member with the lowest resulting
// load/capacity, unless limits or preferences apply.
func (r *replay) placed(e *entry) {
	s := r.s
	if e.from != None {
		r.t.Fatalf("placement = %+v, want no giver", e)
	}
	if s.limited || s.p.Prefer != nil {
		return
	}
	w := float64(s.item[e.item].weight)
	for _, m := range s.classes.list(s.item[e.item].class) {
		if (r.load[m]+w)/s.capacity[m] < (r.load[e.to]+w)/s.capacity[e.to] {
			r.t.Fatalf("placement = %+v, want it on member %d, which would have less", e, m)
		}
	}
}

// Every step of the solver matches its recorded reason.
func TestReasons(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(5, 6))
	seen := map[Reason]int{}
	for n := range 4000 {
		p := randomProblem(r, recipe{
			topics: 6, members: 9, partitions: 20, weights: weightings[n%len(weightings)], restricted: n%2 == 0, single: n%5 == 0,
			capacity: n % 3, draining: n%7 == 0, together: n%4 == 0, prefer: n%11 == 0, limit: int32(max(0, n%9-6) * 7),
		})
		o := []Options{{}, {Strict: true}, {Noise: -1}, {MaxMoves: 3}, {Tolerance: -1, Noise: -1, Gain: 1}}[n%5]
		s := newSolver(t.Context(), p, o)
		s.run()
		newReplay(t, s).run()
		for i := range s.journal {
			seen[s.journal[i].cause.reason]++
		}
	}
	t.Log(seen)
	for why := Placed; why < Evened; why++ {
		if seen[why] == 0 && why != Joined {
			t.Errorf("steps with the reason %s = 0, want some", why)
		}
	}
}
