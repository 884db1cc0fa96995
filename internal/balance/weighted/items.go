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
func (s *solver) items(class []int32) {
	total := int32(len(class))
	s.parts = make([]int32, total)
	list := make([]item, 0, total)
	if s.p.Together == nil {
		for i := range total {
			s.parts[i] = i
			list = append(list, item{class: class[i], first: i, size: 1})
		}
	} else {
		list = s.gather(class, list)
	}
	for i := range list {
		for _, q := range s.partitions(&list[i]) {
			list[i].weight += s.p.weight(q)
		}
	}
	slices.SortFunc(list, func(a, b item) int {
		return cmp.Or(cmp.Compare(a.weight, b.weight), cmp.Compare(s.parts[a.first], s.parts[b.first]))
	})
	s.item = list
}

// partitions returns the partitions of an item, ascending.
func (s *solver) partitions(i *item) []int32 { return s.parts[i.first : i.first+i.size] }

// gather makes one item per Together key. If no member is eligible for all of a
// key's partitions, each partition becomes a separate item.
func (s *solver) gather(class []int32, list []item) []item {
	total := int32(len(class))
	number := map[int32]int32{} // key -> group; never iterated, for determinism
	group, sizes := make([]int32, total), make([]int32, 0, total)
	for i, key := range s.p.Together {
		g, known := number[key]
		if !known || key < 0 {
			g = int32(len(sizes))
			sizes = append(sizes, 0)
			if key >= 0 {
				number[key] = g
			}
		}
		group[i] = g
		sizes[g]++
	}
	first := make([]int32, len(sizes)+1)
	for g, n := range sizes {
		first[g+1] = first[g] + n
	}
	next := slices.Clone(first)
	for i, g := range group {
		s.parts[next[g]] = int32(i)
		next[g]++
	}
	row := make([]uint64, s.classes.words)
	for g, n := range sizes {
		x := item{first: first[g], size: n}
		x.class = class[s.parts[x.first]]
		if n == 1 {
			list = append(list, x)
			continue
		}
		if s.intersect(&x, class, row) {
			list = append(list, x)
			continue
		}
		s.split = append(s.split, s.p.Together[s.parts[x.first]])
		for at := x.first; at < x.first+n; at++ {
			list = append(list, item{class: class[s.parts[at]], first: at, size: 1})
		}
	}
	return list
}

// intersect sets item x's class to the set of members that are eligible for all
// of x's partitions. It reports whether any such member exists.
func (s *solver) intersect(x *item, class []int32, row []uint64) bool {
	copy(row, s.classes.row(x.class))
	last := x.class
	for _, q := range s.partitions(x) {
		if class[q] != last {
			last = class[q]
			for j, w := range s.classes.row(last) {
				row[j] &= w
			}
		}
	}
	x.class = s.classes.number(row)
	return slices.ContainsFunc(row, func(w uint64) bool { return w != 0 })
}

// findHomes sets each item's home field to the member that owned most of its
// weight and may keep it. Ties go to the owner of more partitions, then to the
// owner of the earliest partition.
func (s *solver) findHomes() {
	for i := range s.item {
		x := &s.item[i]
		x.home = None
		parts := s.partitions(x)
		for at, q := range parts {
			o := s.p.owner(q)
			if o == None || o == x.home || !s.classes.has(x.class, o) {
				continue
			}
			weight, own := int64(0), int32(0)
			for _, other := range parts[at:] {
				if s.p.owner(other) == o {
					weight += s.p.weight(other)
					own++
				}
			}
			if x.home == None || weight > x.homeWeight || weight == x.homeWeight && own > x.own {
				x.home = o
				x.homeWeight = weight
				x.own = own
			}
		}
		x.owner = None
	}
}
