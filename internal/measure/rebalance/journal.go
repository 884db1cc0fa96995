package main

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// A delivery is a record that has reached a member's handler or the [control]
// reader, which reads outside any group.
type delivery struct {
	at        time.Time
	member    string // empty for the control reader, which is not a group member
	partition int32
	offset    int64
}

// A journal records the events of one group's members and of the control
// reader. It is safe for concurrent use.
type journal struct {
	partitions int32

	mu         sync.Mutex
	deliveries []delivery // deliveries to members
	control    []delivery
	last       []delivery                // latest delivery to a member, by partition
	owned      map[string]map[int32]bool // the set of partitions that each member owns
	changed    time.Time                 // when partition ownership last changed
	broken     error                     // the first failure of a member or of the control reader
}

func newJournal(partitions int32) *journal {
	return &journal{partitions: partitions, last: make([]delivery, partitions), owned: map[string]map[int32]bool{}}
}

func (j *journal) deliver(d delivery) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if d.member == "" {
		j.control = append(j.control, d)
		return
	}
	j.deliveries = append(j.deliveries, d)
	j.last[d.partition] = d
}

// own records that a member gained or lost partitions.
func (j *journal) own(member string, partitions []int32, mine bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.owned[member] == nil {
		j.owned[member] = map[int32]bool{}
	}
	for _, p := range partitions {
		if mine {
			j.owned[member][p] = true
		} else {
			delete(j.owned[member], p)
		}
		j.changed = time.Now()
	}
}

// end records that a member or the control reader has failed.
func (j *journal) end(err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.broken = cmp.Or(j.broken, err)
}

// settled reports whether the members share the partitions evenly, each owner
// is reading, and ownership has not changed for the given time.
func (j *journal) settled(members []string, since time.Duration) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	owner := make(map[int32]string, j.partitions)
	fewest, most := int(j.partitions), 0
	for _, m := range members {
		fewest, most = min(fewest, len(j.owned[m])), max(most, len(j.owned[m]))
		for p := range j.owned[m] {
			if _, twice := owner[p]; twice {
				return false
			}
			owner[p] = m
		}
	}
	if len(owner) != int(j.partitions) || most-fewest > 1 || time.Since(j.changed) < since {
		return false
	}
	for p, m := range owner {
		if j.last[p].member != m || time.Since(j.last[p].at) > since {
			return false
		}
	}
	return true
}

// owners returns each member's partitions, for error messages.
func (j *journal) owners() map[string][]int32 {
	j.mu.Lock()
	defer j.mu.Unlock()
	list := make(map[string][]int32, len(j.owned))
	for m, partitions := range j.owned {
		list[m] = slices.Sorted(maps.Keys(partitions))
	}
	return list
}

// delivered counts the deliveries to members.
func (j *journal) delivered() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.deliveries)
}

// deliveredSince returns the records delivered to members, skipping the first n
// deliveries.
func (j *journal) deliveredSince(n int) []delivery {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.deliveries[n:])
}

// err returns the first error that end has recorded.
func (j *journal) err() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.broken
}

// read returns copies of the deliveries to members and to the control reader.
func (j *journal) read() (members, control []delivery) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.deliveries), slices.Clone(j.control)
}

// A window is the period from a change to the group until the group is stable
// again.
type window struct{ from, to time.Time }

// gaps holds partitions' longest times between deliveries, in milliseconds.
type gaps struct {
	kept, moved []float64 // by whether the partition changed its owner
	control     []float64 // the longest of the control reader, one for each window
}

// sum adds up the gaps of all partitions.
func (g gaps) sum() (total float64) {
	for _, gap := range slices.Concat(g.kept, g.moved) {
		total += gap
	}
	return total
}

func joinGaps(list []gaps) (all gaps) {
	for _, g := range list {
		all.kept = append(all.kept, g.kept...)
		all.moved = append(all.moved, g.moved...)
		all.control = append(all.control, g.control...)
	}
	return all
}

// gapsOf returns the gaps in all windows of some runs.
func gapsOf(runs []result) gaps {
	var windows []gaps
	for _, r := range runs {
		windows = append(windows, r.windows...)
	}
	return joinGaps(windows)
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1e3 }

// byPartition returns the deliveries of each partition, in order of time.
func byPartition(deliveries []delivery, partitions int32) [][]delivery {
	lists := make([][]delivery, partitions)
	for _, d := range deliveries {
		lists[d.partition] = append(lists[d.partition], d)
	}
	for _, list := range lists {
		slices.SortStableFunc(list, func(a, b delivery) int { return a.at.Compare(b.at) })
	}
	return lists
}

// gaps returns the gaps in the window. Its arguments hold the deliveries to
// members and to the control reader, by partition.
func (w window) gaps(members, control [][]delivery) (g gaps) {
	for _, list := range members {
		if longest, moved := w.longestGap(list); moved {
			g.moved = append(g.moved, ms(longest))
		} else {
			g.kept = append(g.kept, ms(longest))
		}
	}

	var noise time.Duration
	for _, list := range control {
		longest, _ := w.longestGap(list)
		noise = max(noise, longest)
	}
	g.control = []float64{ms(noise)}
	return g
}

// longestGap returns one partition's longest time between deliveries, and
// whether its owner changed. A gap that begins before the window counts in
// full.
func (w window) longestGap(list []delivery) (longest time.Duration, moved bool) {
	last, owner := w.from, ""
	for _, d := range list {
		if d.at.After(w.to) {
			break
		}
		if d.at.After(w.from) {
			longest = max(longest, d.at.Sub(last))
			moved = moved || owner != "" && owner != d.member
		}
		last, owner = d.at, d.member
	}
	return max(longest, w.to.Sub(last)), moved
}

// repeated counts deliveries of records that any member had already received.
func repeated(deliveries []delivery) int {
	return len(deliveries) - distinct(deliveries)
}

// lost counts records that were never delivered. produced has each partition's
// number of records.
func lost(deliveries []delivery, produced []int64) int {
	total := 0
	for _, n := range produced {
		total += int(n)
	}
	return total - distinct(deliveries)
}

// distinct counts the different records that were delivered.
func distinct(deliveries []delivery) int {
	type record struct {
		partition int32
		offset    int64
	}
	seen := make(map[record]bool, len(deliveries))
	for _, d := range deliveries {
		seen[record{d.partition, d.offset}] = true
	}
	return len(seen)
}
