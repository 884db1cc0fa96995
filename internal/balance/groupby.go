package balance

import "slices"

// fewKeys is the number of keys up to which GroupBy finds a key by searching a
// list. It looks up any further keys in a map.
const fewKeys = 8

// GroupBy divides indexes into the groups that have the same entry in keyOf.
// Each group keeps the order of its indexes, and the groups keep the order of
// their first indexes. The groups share memory.
func GroupBy[K comparable](indexes []int32, keyOf []K) [][]int32 {
	var first []K
	others := map[K]int{}
	var sizes []int
	groupOf := make([]int32, len(indexes))
	for position, i := range indexes {
		group := slices.Index(first, keyOf[i])
		known := group >= 0
		if !known {
			group, known = others[keyOf[i]]
		}
		if !known {
			group = len(sizes)
			sizes = append(sizes, 0)
			others[keyOf[i]] = group
			if group < fewKeys {
				first = append(first, keyOf[i])
			}
		}
		groupOf[position] = int32(group)
		sizes[group]++
	}

	room := make([]int32, len(indexes))
	groups := make([][]int32, len(sizes))
	for group, size := range sizes {
		groups[group] = room[:0:size]
		room = room[size:]
	}
	for position, group := range groupOf {
		groups[group] = append(groups[group], indexes[position])
	}
	return groups
}
