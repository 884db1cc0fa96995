package main

import (
	"slices"
	"time"
)

// A window is the period from a change to the group until the group is stable
// again.
type window struct{ from, to time.Time }

// gaps holds partitions' longest times between deliveries, in milliseconds.
type gaps struct {
	kept, moved []float64 // by whether the partition changed its owner
	control     []float64 // the longest of the control reader, one for each window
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
