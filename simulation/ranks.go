package simulation

import (
	"maps"
	"slices"

	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// idRanks holds the place of each member id of a result in the order of
// words.CompareNatural. That comparison is too slow to sort every step with.
type idRanks map[string]int

func ranksOf(result *Result) idRanks {
	ranks := idRanks{}
	for _, step := range result.Expand(Members) {
		for i := range step.Group.Members {
			ranks[step.Group.Members[i].ID] = 0
		}
	}

	for rank, id := range slices.SortedFunc(maps.Keys(ranks), words.CompareNatural) {
		ranks[id] = rank
	}
	return ranks
}

// order returns the members' indexes in the order of their ids.
func (r idRanks) order(members []strategy.Member) []int {
	// Each key has the rank above the index, as integers sort fastest.
	keys := make([]int64, len(members))
	for i := range members {
		keys[i] = int64(r[members[i].ID])<<32 | int64(i)
	}
	slices.Sort(keys)

	indexes := make([]int, len(keys))
	for i, key := range keys {
		indexes[i] = int(int32(key))
	}
	return indexes
}
