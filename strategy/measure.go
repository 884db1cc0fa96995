package strategy

import (
	"cmp"
	"math"
	"math/big"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// Measure computes an assignment's balance, its distance from the optimum, and
// how many partitions it moves. Moves are counted against the owners that
// [Tabulate] finds. A member that has left is not in g, so its former
// partitions count as Placed.
//
// Measure returns a [*GroupError] if the group is invalid. It measures an
// invalid assignment as far as possible.
func Measure(g *Group, a *Assignment) (Metrics, error) {
	t, err := Tabulate(g)
	if err != nil {
		return Metrics{}, err
	}
	return t.Measure(a)
}

// Measure is like the function [Measure], but uses the result of an earlier
// [Tabulate] call.
func (t *Table) Measure(a *Assignment) (Metrics, error) {
	if a == nil {
		a = &Assignment{}
	}
	return t.measure(a, t.hasWeights())
}

func (t *Table) hasWeights() bool {
	return slices.ContainsFunc(t.Group.Topics, func(topic Topic) bool { return len(topic.Weights) > 0 })
}

func (t *Table) measure(a *Assignment, weighted bool) (Metrics, error) {
	best, err := balance.Optimum(&t.problem(Constraints{}).Problem, balance.Options{})
	if err != nil {
		return Metrics{}, &GroupError{Subject: "group", Problem: err.Error()}
	}
	m := measurement{table: t, owner: t.Owners(a), weighted: weighted}
	m.count()
	m.loads()
	m.movement(best)
	m.regret(best)
	return m.Metrics, nil
}

type measurement struct {
	Metrics
	table *Table
	owner []int32

	units    []int64   // partition count per member
	load     []float64 // total weight per member; the default weight is 1
	weighted bool
	total    float64 // weight assigned to members that are not draining
	largest  []float64
}

// count computes the loads and per-topic metrics in one pass over the topics.
func (m *measurement) count() {
	g := m.table.Group
	m.units, m.load = make([]int64, len(g.Members)), make([]float64, len(g.Members))
	inTopic := make([]int, len(g.Members)) // each member's count in the current topic
	for n := range g.Topics {
		all := len(m.table.Subscribers(n))
		live := 0
		if readers := m.table.Readers(n); all > 0 && !g.Members[readers[0]].Draining {
			live = len(readers)
		}
		base := m.table.base[n]
		most, holders := 0, 0
		for p, o := range m.owner[base : base+g.Topics[n].Partitions] {
			if all > 0 {
				m.Partitions++
			}
			if o < 0 {
				if all > 0 {
					m.Unassigned++
				}
				continue
			}
			w := 1.0
			if m.weighted && len(g.Topics[n].Weights) > 0 {
				w = g.Topics[n].Weights[p]
			}
			m.units[o]++
			m.load[o] += w
			m.misses(n, p, &g.Members[o])
			if g.Members[o].Draining {
				if live > 0 {
					m.Misplaced++
				}
				continue
			}
			m.total += w
			if m.weighted {
				m.largest = append(m.largest, w)
			}
			inTopic[o]++
			if inTopic[o] == 1 {
				holders++
			}
			most = max(most, inTopic[o])
		}
		m.spread(n, inTopic, most, holders, live)
	}
}

// spread updates TopicSkew from one topic's counts, and clears inTopic.
func (m *measurement) spread(topic int, inTopic []int, most, holders, live int) {
	least := 0
	if holders >= live {
		least = most
	}
	base := m.table.base[topic]
	for _, o := range m.owner[base : base+m.table.Group.Topics[topic].Partitions] {
		if o >= 0 && inTopic[o] > 0 {
			least = min(least, inTopic[o])
			inTopic[o] = 0
		}
	}
	m.TopicSkew = max(m.TopicSkew, most-least)
}

func (m *measurement) misses(topic, partition int, member *Member) {
	leaders := m.table.Group.Topics[topic].LeaderRacks
	if len(leaders) > 0 && member.Rack != "" && leaders[partition] != "" && leaders[partition] != member.Rack {
		m.LeaderRackMisses++
	}
	racks := m.table.Group.Topics[topic].Racks
	if len(racks) == 0 || member.Rack == "" || len(racks[partition]) == 0 {
		return
	}
	if !slices.Contains(racks[partition], member.Rack) {
		m.RackMisses++
	}
}

// loads computes the load statistics of the members that are not draining.
func (m *measurement) loads() {
	g := m.table.Group
	m.Members = len(g.Members)
	var (
		n            int
		sum, squares float64
	)
	for i := range g.Members {
		if g.Members[i].Draining {
			continue
		}
		l := m.load[i] / float64(g.Members[i].Share())
		if n == 0 {
			m.Max, m.Min = l, l
		}
		m.Max, m.Min = max(m.Max, l), min(m.Min, l)
		sum += l
		n++
	}
	if n == 0 {
		return
	}
	m.Mean = sum / float64(n)
	for i := range g.Members {
		if !g.Members[i].Draining {
			d := m.load[i]/float64(g.Members[i].Share()) - m.Mean
			squares += float64(d * d) // the conversion prevents a fused multiply-add, which rounds differently
		}
	}
	m.Skew = m.Max - m.Min
	m.Jain = 1
	if m.Mean > 0 {
		m.CV = math.Sqrt(squares/float64(n)) / m.Mean
		m.Jain = 1 / (1 + float64(m.CV*m.CV))
	}
}

func (m *measurement) movement(best balance.Optimal) {
	for i, now := range m.owner {
		switch was := m.table.owner[i]; {
		case was >= 0:
			if now != was {
				m.Voluntary++
			}
		case was < Disputed && now >= 0 && now != unsubscribed(was):
			m.Forced++
		case now >= 0:
			m.Placed++
		}
	}
	if m.weighted || best.Stopped != balance.Complete {
		m.Bound = true
	}
	if !m.weighted {
		m.VoluntaryMinimum = int(best.Voluntary)
	}
	m.Excess = max(0, m.Voluntary-m.VoluntaryMinimum)
}

// regret computes how far the assignment's balance is from the optimum. The
// result is exact if loads are partition counts. With weights, it uses a lower
// bound on the optimum.
func (m *measurement) regret(best balance.Optimal) {
	g := m.table.Group
	if m.weighted {
		bound := m.bound()
		sum := 0.0
		for i := range g.Members {
			if !g.Members[i].Draining {
				sum += m.load[i] * m.load[i] / float64(g.Members[i].Share())
			}
		}
		// Ignore differences that are only rounding errors.
		m.Regret = max(0, sum-bound)
		if m.Regret <= 1e-12*bound {
			m.Regret = 0
		}
		if bound > 0 {
			m.RegretRatio = m.Regret / bound
		}
		return
	}
	above, optimum := new(big.Rat), new(big.Rat)
	m.squares(above, m.units)
	m.squares(optimum, toInt64(best.Loads))
	above.Sub(above, optimum)
	m.Regret, _ = above.Float64()
	m.Regret = max(0, m.Regret+m.misplacement())
	if o, _ := optimum.Float64(); o > 0 {
		m.RegretRatio = m.Regret / o
	}
}

// squares adds Σ load²/capacity to sum, exactly. To save rational arithmetic,
// it first sums the members of equal capacity as integers.
func (m *measurement) squares(sum *big.Rat, units []int64) {
	type class struct{ capacity, squares int64 }
	var classes []class
	for i := range m.table.Group.Members {
		c := int64(m.table.Group.Members[i].Share())
		if c == 0 {
			continue
		}
		k := slices.IndexFunc(classes, func(x class) bool { return x.capacity == c })
		if k < 0 {
			k = len(classes)
			classes = append(classes, class{capacity: c})
		}
		classes[k].squares += units[i] * units[i]
	}
	term := new(big.Rat)
	for _, c := range classes {
		sum.Add(sum, term.SetFrac64(c.squares, c.capacity))
	}
}

// misplacement returns a penalty for partitions left on draining members. The
// penalty is the largest increase in Σ load²/capacity if one other member took
// all those partitions. Without a penalty, leaving partitions on draining
// members would improve the score.
func (m *measurement) misplacement() float64 {
	if m.Misplaced == 0 {
		return 0
	}
	most := 0.0
	for i := range m.table.Group.Members {
		if c := float64(m.table.Group.Members[i].Share()); c > 0 {
			k, l := float64(m.Misplaced), float64(m.units[i])
			most = max(most, float64((l+k)*(l+k)-l*l)/c)
		}
	}
	return most
}

// bound returns a lower bound on Σ load²/capacity. It assumes that weights can
// be split and given to any member. If capacities are equal, the bound is
// tighter: a partition heavier than an even share takes up a whole member.
func (m *measurement) bound() float64 {
	capacity := 0.0
	n := 0
	equal := true
	for i := range m.table.Group.Members {
		if c := m.table.Group.Members[i].Share(); c > 0 {
			capacity += float64(c)
			n++
			equal = equal && float64(c)*float64(n) == capacity
		}
	}
	if n == 0 {
		return 0
	}
	rest, sum := m.total, 0.0
	if equal {
		share := capacity / float64(n)
		slices.SortFunc(m.largest, func(a, b float64) int { return cmp.Compare(b, a) })
		for _, w := range m.largest {
			if n == 1 || w <= rest/float64(n) {
				break
			}
			sum += w * w / share
			rest -= w
			capacity -= share
			n--
		}
	}
	return sum + rest*rest/capacity
}

func toInt64(list []int32) []int64 {
	out := make([]int64, len(list))
	for i, x := range list {
		out[i] = int64(x)
	}
	return out
}
