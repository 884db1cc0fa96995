package weighted

import (
	"math"
	"math/bits"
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
		rows := p.eligibleRows(c.Eligible)
		p.SetEligible(rows)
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

// SetEligible sets [Problem.Eligible] to rows, which have bits only for
// subscribers. Like [Problem.Constrain], it sets nil if they exclude nobody.
func (p *Problem) SetEligible(rows []uint64) {
	var excluded int64
	for topic, partitions := range p.Partitions {
		excluded += int64(partitions) * int64(p.Degree(topic))
	}
	for _, word := range rows {
		excluded -= int64(bits.OnesCount64(word))
	}

	p.Eligible = rows
	if excluded == 0 {
		p.Eligible = nil
	}
}

// eligibleRows builds [Problem.Eligible], calling eligible only for
// subscribers.
func (p *Problem) eligibleRows(eligible func(member, partition int) bool) []uint64 {
	unconstrained := Problem{Problem: p.Problem}
	subscribers := unconstrained.Candidates()

	words := p.Words()
	rows := make([]uint64, len(subscribers)*words)
	for partition, members := range subscribers {
		row := rows[partition*words:]
		for _, m := range members {
			if eligible(int(m), partition) {
				setBit(row, int(m))
			}
		}
	}

	return rows
}

// unitKeys builds [Problem.Together] by numbering the units' names. It leaves
// out the partitions that nobody may own, as they would split their units.
func (p *Problem) unitKeys(together func(partition int) string) []int32 {
	candidates := p.Candidates()
	keys := make([]int32, len(candidates))
	numbers := map[string]int32{"": None}
	for partition, members := range candidates {
		name := ""
		if len(members) > 0 {
			name = together(partition)
		}

		if _, known := numbers[name]; !known {
			numbers[name] = int32(len(numbers))
		}
		keys[partition] = numbers[name]
	}
	return keys
}

// Candidates returns each partition's eligible subscribers, in ascending order.
// The lists share memory.
func (p *Problem) Candidates() [][]int32 {
	classes, classOf := p.classify(nil, nil)

	lists := make([][]int32, len(classOf))
	for i, class := range classOf {
		lists[i] = classes.list(class)
	}
	return lists
}

// Constrained reports whether p has any constraint.
func (p *Problem) Constrained() bool {
	return p.Eligible != nil || p.Together != nil || p.Limits != nil
}

// Allows reports whether a subscriber is eligible for a partition.
func (p *Problem) Allows(member, partition int) bool {
	return p.Eligible == nil || hasBit(p.Eligible[partition*p.Words():], member)
}

// Constraints is the inverse of [Problem.Constrain]. Its functions only read p.
func (p *Problem) Constraints() (constraints Constraints) {
	if p.Eligible != nil {
		rows, words := p.Eligible, p.Words()
		constraints.Eligible = func(member, partition int) bool { return hasBit(rows[partition*words:], member) }
	}
	if p.Together != nil {
		constraints.Together = func(partition int) string {
			if p.Together[partition] < 0 {
				return ""
			}
			return strconv.Itoa(int(p.Together[partition]))
		}
	}
	if p.Limits != nil {
		constraints.Limit = func(member int) int { return int(p.Limits[member]) }
	}
	return constraints
}
