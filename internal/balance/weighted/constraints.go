package weighted

import (
	"math"
	"strconv"
)

// Constraints has the fields of strategy.Constraints, which documents them.
type Constraints struct {
	Eligible func(member, partition int) bool
	Together func(partition int) string
	Limit    func(member int) int
}

// Constrain evaluates c into p's Eligible, Together and Limits.
func (p *Problem) Constrain(c Constraints) {
	if c.Eligible != nil {
		p.Eligible = p.eligibleRows(c.Eligible)
	}
	if c.Together != nil {
		p.Together = p.unitKeys(c.Together)
	}
	if c.Limit != nil {
		p.Limits = make([]int32, p.Members)
		for m := range p.Limits {
			p.Limits[m] = int32(min(max(0, c.Limit(m)), math.MaxInt32))
		}
	}
}

// eligibleRows returns nil if every subscriber is eligible.
func (p *Problem) eligibleRows(eligible func(member, partition int) bool) []uint64 {
	unconstrained := Problem{Problem: p.Problem}
	subscribers := unconstrained.Candidates()
	words := p.Words()
	rows := make([]uint64, len(subscribers)*words)
	excludes := false
	for i, members := range subscribers {
		for _, m := range members {
			if eligible(int(m), i) {
				rows[i*words+int(m>>6)] |= 1 << (m & 63)
			} else {
				excludes = true
			}
		}
	}
	if !excludes {
		return nil
	}
	return rows
}

// unitKeys leaves out the partitions that nobody may own, as they would split
// their units.
func (p *Problem) unitKeys(together func(partition int) string) []int32 {
	candidates := p.Candidates()
	keys := make([]int32, len(candidates))
	numbers := map[string]int32{"": None}
	for i, members := range candidates {
		name := ""
		if len(members) > 0 {
			name = together(i)
		}
		if _, known := numbers[name]; !known {
			numbers[name] = int32(len(numbers))
		}
		keys[i] = numbers[name]
	}
	return keys
}

// Candidates returns each partition's eligible subscribers, in ascending order.
// The lists share memory.
func (p *Problem) Candidates() [][]int32 {
	c := newClasses(p.Words())
	of := c.of(p)
	c.close(nil, nil)
	lists := make([][]int32, len(of))
	for i, k := range of {
		lists[i] = c.list(k)
	}
	return lists
}

// Constrained reports whether p has any constraint.
func (p *Problem) Constrained() bool {
	return p.Eligible != nil || p.Together != nil || p.Limits != nil
}

// Allows reports whether a subscriber is eligible for a partition.
func (p *Problem) Allows(member, partition int) bool {
	return p.Eligible == nil || p.Eligible[partition*p.Words()+member>>6]>>(member&63)&1 == 1
}

// Constraints is the inverse of [Problem.Constrain]. Its functions only read p.
func (p *Problem) Constraints() (c Constraints) {
	if p.Eligible != nil {
		c.Eligible = p.Allows
	}
	if p.Together != nil {
		c.Together = func(partition int) string {
			if p.Together[partition] < 0 {
				return ""
			}
			return strconv.Itoa(int(p.Together[partition]))
		}
	}
	if p.Limits != nil {
		c.Limit = func(member int) int { return int(p.Limits[member]) }
	}
	return c
}
