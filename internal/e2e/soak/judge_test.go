package soak

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Names of the values that a long-lived member measures about itself.
const (
	heap        = "live heap, KiB"
	rss         = "resident set, KiB"
	goroutines  = "goroutines"
	descriptors = "file descriptors"
	partitions  = "partitions owned"
)

// allowance limits how far each gauge's median may rise from the second quarter
// of a run to the last. The first quarter is warm-up. As the topic grows, the
// limits allow a member one or two more partitions, on one more broker.
var allowance = map[string]int64{heap: 512, rss: 8 << 10, goroutines: 6, descriptors: 3}

// A verdict holds the faults and statistics found in the journals.
type verdict struct {
	faults []string
	counts map[string]int
	trends []string // rows of a table
}

// judge runs all checks on the journal entries, which must be sorted by time.
func judge(entries []entry) *verdict {
	v := &verdict{counts: map[string]int{}}
	generations := map[int32]bool{}
	for _, e := range entries {
		switch e.Kind {
		case failed:
			v.fault(e, "%s", e.Text)
		case noted:
			v.counts[e.Text]++
		case rebalanced:
			generations[e.Generation] = true
		case prepared, discarded, assigned, revoked, lost:
			v.counts["partitions "+e.Kind]++
		case produced, handled, cancelled:
			v.counts["records "+e.Kind]++
		}
		if e.Kind == handled && e.Parallel {
			v.counts["records handled by workers"]++
		}
		if e.Deferred {
			v.counts["records deferred"]++
		}
		v.counts["seconds run"] = int((e.At - entries[0].At).Seconds())
	}
	v.counts["generations"] = len(generations)
	v.checkDelivery(entries)
	v.checkRepeats(entries)
	v.checkOwners(entries)
	v.checkKeyOrder(entries)
	v.checkPreparations(entries)
	v.checkGrowth(entries)
	return v
}

func (v *verdict) fault(e entry, format string, args ...any) {
	v.faults = append(v.faults, fmt.Sprintf("at %d %s: ", e.At, e.Member)+fmt.Sprintf(format, args...))
}

// checkDelivery checks that every acknowledged record was handled, with the
// value, partition and offset that the producer recorded.
func (v *verdict) checkDelivery(entries []entry) {
	key := func(e entry) [3]int64 { return [3]int64{int64(e.Partition), e.Offset, e.Record} }
	first := map[[3]int64]time.Duration{}
	for _, e := range slices.Backward(entries) {
		if e.Kind == handled {
			first[key(e)] = e.At
		}
	}
	var waits []time.Duration
	for _, e := range entries {
		if e.Kind != produced {
			continue
		}
		if at, ok := first[key(e)]; ok {
			waits = append(waits, at-e.At)
		} else {
			v.fault(e, "record %d, offset %d of partition %d, was never handled", e.Record, e.Offset, e.Partition)
		}
	}
	if len(waits) == 0 {
		v.faults = append(v.faults, "no record was produced and handled")
		return
	}
	v.counts["seconds that a record waited at most"] = int(slices.Max(waits).Round(time.Second).Seconds())
}

// checkRepeats reports records that were handled twice without good reason. A
// repeat is allowed if the previous owner could not commit, because it was
// killed or lost the partition. It is also allowed if workers finished the
// record out of order and a later owner has no workers. Such an owner ignores
// the out-of-order records listed in a commit.
func (v *verdict) checkRepeats(entries []entry) {
	type tenure struct {
		member  string
		unclean bool
		ignored bool // a later owner without workers ignored these out-of-order records
	}
	ends, afterGap := map[int32]int64{}, map[int32][]*tenure{}
	current, last := map[int32]*tenure{}, map[[2]int64]*tenure{}
	for _, e := range entries {
		switch e.Kind {
		case assigned:
			current[e.Partition] = &tenure{member: e.Member}
			for _, t := range afterGap[e.Partition] {
				t.ignored = t.ignored || !e.Parallel
			}
		case revoked:
			beyond, gap := &tenure{member: e.Member}, false
			for offset := range ends[e.Partition] {
				key := [2]int64{int64(e.Partition), offset}
				if t := last[key]; t == nil {
					gap = true
				} else if gap && t == current[e.Partition] {
					last[key] = beyond
					v.counts["records finished after a gap at a revocation"]++
				}
			}
			afterGap[e.Partition] = append(afterGap[e.Partition], beyond)
			delete(current, e.Partition)
		case killed, lost:
			for p, t := range current {
				t.unclean = t.unclean || t.member == e.Member && (e.Kind == killed || p == e.Partition)
			}
		case handled:
			key := [2]int64{int64(e.Partition), e.Offset}
			if t := last[key]; t != nil && t.unclean {
				v.counts["records repeated after a kill or loss"]++
			} else if t != nil && t.ignored {
				v.counts["records repeated after a move to a member without workers"]++
			} else if t != nil {
				v.fault(e, "offset %d of partition %d is repeated, though %s could commit it", e.Offset, e.Partition, t.member)
			}
			last[key], ends[e.Partition] = current[e.Partition], max(ends[e.Partition], e.Offset+1)
		}
	}
}

// checkOwners checks that a partition has at most one owner at any time.
// Ownership lasts from OnAssign until OnRevoke, OnLost or the member's death.
// Every handler call must fall within that period. A member without workers
// must handle records in offset order.
func (v *verdict) checkOwners(entries []entry) {
	owners, next := map[int32]entry{}, map[int32]int64{}
	for _, e := range entries {
		owner, owned := owners[e.Partition]
		switch e.Kind {
		case assigned:
			if owned {
				v.fault(e, "partition %d is assigned while %s owns it", e.Partition, owner.Member)
			}
			owners[e.Partition] = e
			delete(next, e.Partition)
		case revoked, lost:
			if owner.Member != e.Member {
				v.fault(e, "partition %d is %s but was not owned", e.Partition, e.Kind)
				continue
			}
			delete(owners, e.Partition)
		case killed:
			maps.DeleteFunc(owners, func(_ int32, o entry) bool { return o.Member == e.Member })
		case handled, cancelled:
			if owner.Member != e.Member || e.Began < owner.At {
				v.fault(e, "a handler ran without owning partition %d", e.Partition)
				continue
			}
			if want, ok := next[e.Partition]; ok && e.Offset != want && !e.Parallel {
				v.fault(e, "partition %d is out of order: offset %d, want %d", e.Partition, e.Offset, want)
			}
			if e.Kind == handled {
				next[e.Partition] = e.Offset + 1
			}
		}
	}
	for _, p := range slices.Sorted(maps.Keys(owners)) {
		v.fault(owners[p], "partition %d was never given up", p)
	}
}

// checkGrowth checks for resource leaks. It compares medians, so that a brief
// spike during a rebalance does not count.
func (v *verdict) checkGrowth(entries []entry) {
	samples := map[string][]entry{}
	for _, e := range entries {
		if e.Kind == sampled {
			samples[e.Member] = append(samples[e.Member], e)
		}
	}
	if len(samples) == 0 {
		v.faults = append(v.faults, "too few samples")
	}
	for _, member := range slices.Sorted(maps.Keys(samples)) {
		list := samples[member]
		n := len(list)
		if n < 4 {
			v.fault(list[0], "too few samples")
			continue
		}
		for _, gauge := range []string{heap, rss, goroutines, descriptors, partitions} {
			var values []int64
			for _, e := range list {
				values = append(values, e.Gauges[gauge])
			}
			var m [4]int64
			for q := range m {
				quarter := slices.Sorted(slices.Values(values[q*n/4 : (q+1)*n/4]))
				m[q] = quarter[len(quarter)/2]
			}
			v.trends = append(v.trends, fmt.Sprintf("| %s | %s | %d | %d | %d | %d | %d |", member, gauge, m[0], m[1], m[2], m[3], slices.Max(values)))
			if most, ok := allowance[gauge]; ok && m[3]-m[1] > most {
				v.fault(list[n-1], "%s grew from %d to %d", gauge, m[1], m[3])
			}
		}
	}
}

// report returns the figures as Markdown tables.
func (v *verdict) report() string {
	rows := []string{"| what | count |", "|---|--:|"}
	for _, what := range slices.Sorted(maps.Keys(v.counts)) {
		rows = append(rows, fmt.Sprintf("| %s | %d |", what, v.counts[what]))
	}
	rows = append(rows, "", "| member | median of | 1st quarter | 2nd | 3rd | 4th | peak |", "|---|---|--:|--:|--:|--:|--:|")
	return strings.Join(append(rows, v.trends...), "\n") + "\n"
}
