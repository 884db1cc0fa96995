package workload

import (
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A kind is the members that have the same constraints.
type kind struct {
	limit   int
	mayOwn  []bool // by unit
	present int    // its members that are not chosen yet
}

// Required estimates the fewest members that can own all partitions within the
// constraints. It chooses the group's members greedily, and then more of their
// kinds. Partitions that no member may own do not count.
func Required(t *strategy.Table, c strategy.Constraints) (members int) {
	units := unitsOf(t, c)
	kinds := kindsOf(t, c, units)
	left := make([]int, len(units))
	for u := range left {
		left[u] = u
	}

	for adding := false; ; {
		var best *kind
		most := 0
		for _, k := range kinds {
			if k.present <= 0 && !adding {
				continue
			}
			taken, _ := k.take(units, left)
			if taken > most {
				best, most = k, taken
			}
		}

		switch {
		case best != nil:
			_, left = best.take(units, left)
			best.present--
			members++
		case adding:
			return members
		default:
			adding = true
		}
	}
}

// take returns how many partitions a member takes from the units that are left,
// and the units that it leaves.
func (k *kind) take(units [][]int, left []int) (taken int, rest []int) {
	for _, u := range left {
		if k.mayOwn[u] && taken+len(units[u]) <= k.limit {
			taken += len(units[u])
		} else {
			rest = append(rest, u)
		}
	}
	return taken, rest
}

// unitsOf groups the partitions that must have one owner, the largest units
// first.
func unitsOf(t *strategy.Table, c strategy.Constraints) (units [][]int) {
	byName := map[string]int{}
	for i := range t.Len() {
		name := ""
		if c.Together != nil {
			name = c.Together(i)
		}
		u, known := byName[name]
		if !known || name == "" {
			u = len(units)
			byName[name] = u
			units = append(units, nil)
		}
		units[u] = append(units[u], i)
	}

	slices.SortStableFunc(units, func(a, b []int) int { return len(b) - len(a) })
	return units
}

func kindsOf(t *strategy.Table, c strategy.Constraints, units [][]int) (kinds []*kind) {
	for m := range t.Group.Members {
		own := &kind{limit: t.Len(), present: 1}
		if c.Limit != nil {
			own.limit = c.Limit(m)
		}
		barred := func(i int) bool {
			topic, _ := t.Locate(i)
			return !t.Subscribed(m, topic) || c.Eligible != nil && !c.Eligible(m, i)
		}
		for _, unit := range units {
			own.mayOwn = append(own.mayOwn, !slices.ContainsFunc(unit, barred))
		}

		same := slices.IndexFunc(kinds, func(k *kind) bool {
			return k.limit == own.limit && slices.Equal(k.mayOwn, own.mayOwn)
		})
		if same >= 0 {
			kinds[same].present++
		} else {
			kinds = append(kinds, own)
		}
	}
	return kinds
}
