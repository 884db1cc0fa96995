package weighted

import (
	"cmp"
	"slices"
)

// An item is assigned as a whole. It is one partition, or all partitions that
// share a Together key.
type item struct {
	weight     int64
	homeWeight int64 // weight of the item's partitions that its previous owner had
	class      int32
	home       int32 // previous owner if it may keep the item, or None
	owner      int32 // member that holds the item now, or None
	first      int32 // the item's partitions are parts[first : first+size]
	size       int32
	own        int32 // number of the item's partitions that its previous owner had
}

// items groups the partitions into items, sorted by ascending weight.
func (s *solver) items(classOf []int32) {
	total := int32(len(classOf))
	s.parts = make([]int32, total)
	list := make([]item, 0, total)
	if s.p.Together == nil {
		for i := range total {
			s.parts[i] = i
			list = append(list, item{class: classOf[i], first: i, size: 1})
		}
	} else {
		list = s.gather(classOf, list)
	}

	for i := range list {
		for _, partition := range s.partitions(&list[i]) {
			list[i].weight += s.p.weight(partition)
		}
	}

	s.item = list
	if s.p.Together == nil && s.p.Weight == nil {
		return // the items are alike, and in order
	}

	// The first partition breaks ties, so that the order is fully determined.
	slices.SortFunc(list, func(a, b item) int {
		return cmp.Or(cmp.Compare(a.weight, b.weight), cmp.Compare(s.parts[a.first], s.parts[b.first]))
	})
}

// partitions returns the partitions of an item, ascending.
func (s *solver) partitions(i *item) []int32 { return s.parts[i.first : i.first+i.size] }

// gather makes one item per Together key. If no member is eligible for all of a
// key's partitions, each partition becomes a separate item.
func (s *solver) gather(classOf []int32, list []item) []item {
	// Number the groups by first appearance. A partition with a negative key is
	// a group of its own.
	total := int32(len(classOf))
	groupOfKey := map[int32]int32{} // never iterated, for determinism
	groupOf := make([]int32, total)
	sizes := make([]int32, 0, total)
	for i, key := range s.p.Together {
		group, known := groupOfKey[key]
		if !known || key < 0 {
			group = int32(len(sizes))
			sizes = append(sizes, 0)
			if key >= 0 {
				groupOfKey[key] = group
			}
		}
		groupOf[i] = group
		sizes[group]++
	}

	// Give each group a range of s.parts, and fill it in ascending order.
	first := make([]int32, len(sizes)+1)
	for group, size := range sizes {
		first[group+1] = first[group] + size
	}
	next := slices.Clone(first)
	for i, group := range groupOf {
		s.parts[next[group]] = int32(i)
		next[group]++
	}

	row := make([]uint64, s.classes.words)
	for group, size := range sizes {
		unit := item{first: first[group], size: size}
		unit.class = classOf[s.parts[unit.first]]
		if size == 1 {
			list = append(list, unit)
			continue
		}

		shared := s.intersect(&unit, classOf, row)
		if shared {
			list = append(list, unit)
			continue
		}

		s.split = append(s.split, s.p.Together[s.parts[unit.first]])
		for position := unit.first; position < unit.first+size; position++ {
			list = append(list, item{class: classOf[s.parts[position]], first: position, size: 1})
		}
	}
	return list
}

// intersect sets an item's class to the set of members that are eligible for
// all its partitions. It reports whether any such member exists. It uses row as
// a buffer.
func (s *solver) intersect(item *item, classOf []int32, row []uint64) bool {
	copy(row, s.classes.row(item.class))
	for _, partition := range s.partitions(item) {
		for j, word := range s.classes.row(classOf[partition]) {
			row[j] &= word
		}
	}

	item.class = s.classes.number(row)
	return slices.ContainsFunc(row, func(w uint64) bool { return w != 0 })
}

// findHomes sets each item's home field to the member that owned most of its
// weight and may keep it. Ties go to the owner of more partitions, then to the
// owner of the earliest partition.
func (s *solver) findHomes() {
	for i := range s.item {
		item := &s.item[i]
		item.home = None
		parts := s.partitions(item)
		for position, partition := range parts {
			owner := s.p.OwnerOf(partition)
			if owner == None || owner == item.home || !s.classes.has(item.class, owner) {
				continue
			}

			// An owner's first partition gives its full total. Its later ones
			// give less, and so change nothing.
			weight, own := int64(0), int32(0)
			for _, other := range parts[position:] {
				if s.p.OwnerOf(other) == owner {
					weight += s.p.weight(other)
					own++
				}
			}

			if item.home == None || weight > item.homeWeight || weight == item.homeWeight && own > item.own {
				item.home = owner
				item.homeWeight = weight
				item.own = own
			}
		}

		// Having a home does not place the item: limits may still evict it.
		item.owner = None
	}
}
