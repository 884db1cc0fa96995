package strategy

import (
	"cmp"
	"math"
	"math/big"
	"slices"

	"github.com/assignkit/assignkit/internal/balance"
)

// Metrics is the result of [Measure]. A member's load is its number of
// partitions, or the sum of their weights if any topic has weights. Loads are
// divided by the member's capacity. Draining members are excluded from all load
// figures.
type Metrics struct {
	Members    int `json:"members"`
	Partitions int `json:"partitions"` // partitions of topics that have a subscriber
	Unassigned int `json:"unassigned"` // subscribed partitions that are unassigned

	// Max, Min and Mean summarize the members' load/capacity ratios.
	Max  float64 `json:"max"`
	Min  float64 `json:"min"`
	Mean float64 `json:"mean"`
	Skew float64 `json:"skew"` // Max - Min
	CV   float64 `json:"cv"`   // standard deviation / Mean
	// Jain is Jain's fairness index, 1/(1+CV²). It is 1 for even loads, and
	// 1/Members if one member has everything.
	Jain float64 `json:"jain"`

	// Regret is the amount by which Σ load²/capacity exceeds its minimum. If
	// Regret is 0, the assignment is optimal by every convex measure of skew.
	Regret      float64 `json:"regret"`
	RegretRatio float64 `json:"regret_ratio"` // Regret divided by that minimum
	// Bound is true if Regret and VoluntaryMinimum use a lower bound instead of
	// the exact optimum. This happens if partitions have weights, which makes
	// the problem NP-hard, or if finding the optimum took too long.
	Bound bool `json:"bound,omitempty"`

	// TopicSkew is the largest difference between two subscribers' partition
	// counts within one topic.
	TopicSkew int `json:"topic_skew"`

	// Voluntary and the next four fields count moves relative to the previous
	// owners.
	Voluntary        int `json:"voluntary"`         // partitions taken from an owner that still subscribes
	VoluntaryMinimum int `json:"voluntary_minimum"` // the fewest voluntary moves needed for optimal balance
	Excess           int `json:"excess"`            // Voluntary - VoluntaryMinimum, at least 0
	Forced           int `json:"forced"`            // partitions moved because their owner unsubscribed
	Placed           int `json:"placed"`            // assigned partitions that had no previous owner

	// RackMisses counts the partitions that have no replica in their owner's
	// rack. It counts only cases where the racks are known.
	RackMisses int `json:"rack_misses"`
	// LeaderRackMisses counts the partitions whose leader is not in their
	// owner's rack, where both racks are known.
	LeaderRackMisses int `json:"leader_rack_misses,omitempty"`
	// Misplaced counts the partitions on draining members that another member
	// could take.
	Misplaced int `json:"misplaced,omitempty"`

	// Policy is set only by [Table.MeasureFor]. It is zero if the figures above
	// already are the assignor's own.
	Policy PolicyMetrics `json:"policy,omitzero"`
}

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
	a = cmp.Or(a, &Assignment{})
	return t.measure(a, t.hasWeights())
}

func (t *Table) hasWeights() bool {
	return slices.ContainsFunc(t.Group.Topics, func(topic Topic) bool { return len(topic.Weights) > 0 })
}

// measure computes the metrics. Unless weighted is set, every partition counts
// as 1.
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

// A measurement holds the state from which [Metrics] are computed.
type measurement struct {
	Metrics
	table *Table
	owner []int32

	units    []int32   // partition count per member
	load     []float64 // total weight per member; the default weight is 1
	weighted bool
	total    float64   // weight assigned to members that are not draining
	largest  []float64 // the weights that make up total, if weighted; bound sorts them
}

// count computes the loads and per-topic metrics in one pass over the topics.
func (m *measurement) count() {
	group := m.table.Group
	m.units = make([]int32, len(group.Members))
	m.load = make([]float64, len(group.Members))
	inTopic := make([]int, len(group.Members)) // each member's count in the current topic

	for topic := range group.Topics {
		// Count the subscribers that are not draining. Readers lists draining
		// members only if there are no others.
		subscribers := len(m.table.Subscribers(topic))
		live := 0
		if readers := m.table.Readers(topic); subscribers > 0 && !group.Members[readers[0]].Draining {
			live = len(readers)
		}

		base := m.table.base[topic]
		most := 0    // the highest count in inTopic
		holders := 0 // the members with a count above 0
		for partition, owner := range m.owner[base : base+group.Topics[topic].Partitions] {
			if subscribers > 0 {
				m.Partitions++
			}
			if owner < 0 {
				if subscribers > 0 {
					m.Unassigned++
				}
				continue
			}

			weight := 1.0
			if m.weighted && len(group.Topics[topic].Weights) > 0 {
				weight = group.Topics[topic].Weights[partition]
			}
			m.units[owner]++
			m.load[owner] += weight
			m.misses(topic, partition, &group.Members[owner])

			// Draining members are left out of the balance figures.
			if group.Members[owner].Draining {
				if live > 0 {
					m.Misplaced++
				}
				continue
			}

			m.total += weight
			if m.weighted {
				m.largest = append(m.largest, weight)
			}
			inTopic[owner]++
			if inTopic[owner] == 1 {
				holders++
			}
			most = max(most, inTopic[owner])
		}
		m.spread(topic, inTopic, most, holders, live)
	}
}

// spread updates TopicSkew from one topic's counts, and clears inTopic.
func (m *measurement) spread(topic int, inTopic []int, most, holders, live int) {
	// The lowest count is 0 if a subscriber that is not draining has nothing.
	least := 0
	if holders >= live {
		least = most
	}

	base := m.table.base[topic]
	for _, owner := range m.owner[base : base+m.table.Group.Topics[topic].Partitions] {
		if owner >= 0 && inTopic[owner] > 0 {
			least = min(least, inTopic[owner])
			inTopic[owner] = 0
		}
	}
	m.TopicSkew = max(m.TopicSkew, most-least)
}

// misses counts a partition whose leader, or whose every replica, is outside
// its owner's rack. An unknown rack is no miss.
func (m *measurement) misses(topic, partition int, member *Member) {
	leaders := m.table.Group.Topics[topic].LeaderRacks
	if len(leaders) > 0 && member.Rack != "" && leaders[partition] != "" && leaders[partition] != member.Rack {
		m.LeaderRackMisses++
	}

	if m.table.Group.Topics[topic].isAway(partition, member.Rack) {
		m.RackMisses++
	}
}

// loads computes the load statistics of the members that are not draining.
func (m *measurement) loads() {
	group := m.table.Group
	m.Members = len(group.Members)

	var (
		live         int
		sum, squares float64
	)
	for i := range group.Members {
		if group.Members[i].Draining {
			continue
		}
		load := m.load[i] / float64(group.Members[i].Share())
		if live == 0 {
			m.Max, m.Min = load, load
		}
		m.Max, m.Min = max(m.Max, load), min(m.Min, load)
		sum += load
		live++
	}
	if live == 0 {
		return
	}

	m.Mean = sum / float64(live)
	for i := range group.Members {
		if !group.Members[i].Draining {
			deviation := m.load[i]/float64(group.Members[i].Share()) - m.Mean
			// The conversion prevents a fused multiply-add, which rounds
			// differently.
			squares += float64(deviation * deviation)
		}
	}

	m.Skew = m.Max - m.Min
	m.Jain = 1
	if m.Mean > 0 {
		m.CV = math.Sqrt(squares/float64(live)) / m.Mean
		m.Jain = 1 / (1 + float64(m.CV*m.CV))
	}
}

// movement counts the moves by kind, and compares the voluntary ones with the
// fewest that optimal balance needs.
func (m *measurement) movement(best balance.Optimal) {
	for i, now := range m.owner {
		switch was := m.table.owner[i]; {
		case was >= 0:
			if now != was {
				m.Voluntary++
			}
		case was < Disputed && now >= 0 && now != unsubscribed(was):
			// The previous owner no longer subscribes, and another member takes
			// over.
			m.Forced++
		case now >= 0:
			m.Placed++
		}
	}

	// The optimum counts partitions, so its moves do not apply to weights.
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
	group := m.table.Group
	if m.weighted {
		bound := m.bound()
		sum := 0.0
		for i := range group.Members {
			if !group.Members[i].Draining {
				sum += m.load[i] * m.load[i] / float64(group.Members[i].Share())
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

	// Rational arithmetic gives an optimal assignment a regret of exactly 0.
	above := m.squares(m.units)
	optimum := m.squares(best.Loads)
	above.Sub(above, optimum)
	m.Regret, _ = above.Float64()
	m.Regret = max(0, m.Regret+m.misplacement())
	if lowest, _ := optimum.Float64(); lowest > 0 {
		m.RegretRatio = m.Regret / lowest
	}
}

// squares returns Σ load²/capacity, exactly. To save rational arithmetic, it
// first sums the members of equal capacity as integers.
func (m *measurement) squares(units []int32) *big.Rat {
	type class struct{ capacity, squares int64 }
	var classes []class
	for i := range m.table.Group.Members {
		capacity := int64(m.table.Group.Members[i].Share())
		if capacity == 0 {
			continue
		}
		k := slices.IndexFunc(classes, func(x class) bool { return x.capacity == capacity })
		if k < 0 {
			k = len(classes)
			classes = append(classes, class{capacity: capacity})
		}
		classes[k].squares += int64(units[i]) * int64(units[i])
	}

	sum, term := new(big.Rat), new(big.Rat)
	for _, c := range classes {
		sum.Add(sum, term.SetFrac64(c.squares, c.capacity))
	}
	return sum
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
		if capacity := float64(m.table.Group.Members[i].Share()); capacity > 0 {
			extra := float64(m.Misplaced)
			load := float64(m.units[i])
			most = max(most, float64((load+extra)*(load+extra)-load*load)/capacity)
		}
	}
	return most
}

// bound returns a lower bound on Σ load²/capacity. It assumes that weights can
// be split and given to any member. If capacities are equal, the bound is
// tighter: a partition heavier than an even share takes up a whole member.
func (m *measurement) bound() float64 {
	capacity := 0.0
	members := 0
	equal := true
	for i := range m.table.Group.Members {
		if share := m.table.Group.Members[i].Share(); share > 0 {
			capacity += float64(share)
			members++
			equal = equal && float64(share)*float64(members) == capacity
		}
	}
	if members == 0 {
		return 0
	}

	// Give each partition above an even share a member of its own, heaviest
	// first. The rest is spread evenly over the remaining capacity.
	rest := m.total
	sum := 0.0
	if equal {
		share := capacity / float64(members)
		slices.SortFunc(m.largest, func(a, b float64) int { return cmp.Compare(b, a) })
		for _, weight := range m.largest {
			if members == 1 || weight <= rest/float64(members) {
				break
			}
			sum += weight * weight / share
			rest -= weight
			capacity -= share
			members--
		}
	}
	return sum + rest*rest/capacity
}
