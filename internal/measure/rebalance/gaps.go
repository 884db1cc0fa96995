package main

import (
	"slices"
	"time"
)

// A window is the period from a change to the group until the group is stable
// again.
type window struct{ from, to time.Time }

// A silence is a partition's longest gap between deliveries in one window.
type silence struct {
	longest time.Duration
	moved   bool   // the partition changed owner
	from    string // the partition's owner before the move, if it moved
}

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

// silences returns each partition's longest delivery gap. A gap that begins
// before the window counts in full.
func silences(lists [][]delivery, w window) []silence {
	result := make([]silence, len(lists))
	for p, list := range lists {
		result[p] = silenceOf(list, w)
	}
	return result
}

func silenceOf(list []delivery, w window) silence {
	var s silence
	last, owner := w.from, ""
	for _, d := range list {
		if d.at.After(w.to) {
			break
		}
		if d.at.After(w.from) {
			s.longest = max(s.longest, d.at.Sub(last))
			if !s.moved && owner != "" && owner != d.member {
				s.moved, s.from = true, owner
			}
		}
		last, owner = d.at, d.member
	}
	s.longest = max(s.longest, w.to.Sub(last))
	return s
}

func longest(list []silence) time.Duration {
	var most time.Duration
	for _, s := range list {
		most = max(most, s.longest)
	}
	return most
}

// beyond sums the time by which each of a partition's delivery gaps exceeds the
// usual gap. Gaps are clipped to the window, so that no time counts in two
// windows.
func beyond(list []delivery, w window, usual time.Duration) time.Duration {
	var total time.Duration
	last := w.from
	for _, d := range list {
		if d.at.After(w.to) {
			break
		}
		if d.at.After(w.from) {
			total += max(0, d.at.Sub(last)-usual)
			last = d.at
		}
	}
	return total + max(0, w.to.Sub(last)-usual)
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
