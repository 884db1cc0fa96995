package soak

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/deliveries"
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
		case committed:
			v.counts["commits"]++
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
	v.measureDeliveries(entries)
	v.checkDeliveries(entries)
	v.checkCommits(entries)
	v.checkKeyOrder(entries)
	v.checkPreparations(entries)
	v.checkGrowth(entries)
	return v
}

func (v *verdict) fault(e entry, format string, args ...any) {
	v.faults = append(v.faults, fmt.Sprintf("at %d %s: ", e.At, e.Member)+fmt.Sprintf(format, args...))
}

// measureDeliveries counts the repeated records, and finds the longest wait of
// a record for its handler.
func (v *verdict) measureDeliveries(entries []entry) {
	key := func(e entry) [2]int64 { return [2]int64{int64(e.Partition), e.Offset} }
	first := map[[2]int64]time.Duration{}
	for _, e := range slices.Backward(entries) {
		if e.Kind == handled {
			first[key(e)] = e.At
		}
	}
	v.counts["records repeated"] = v.counts["records handled"] - len(first)

	var waits []time.Duration
	for _, e := range entries {
		if at, ok := first[key(e)]; ok && e.Kind == produced {
			waits = append(waits, at-e.At)
		}
	}
	if len(waits) == 0 {
		v.faults = append(v.faults, "no record was produced and handled")
		return
	}
	v.counts["seconds that a record waited at most"] = int(slices.Max(waits).Round(time.Second).Seconds())
}

// checkDeliveries checks for lost, repeated and reordered records, and for
// second owners.
func (v *verdict) checkDeliveries(entries []entry) {
	h := historyOf(entries)
	for _, err := range []error{h.CheckLosses(), h.CheckRepeats(), h.CheckOrder(), h.CheckOwners()} {
		if err != nil {
			v.faults = append(v.faults, err.Error())
		}
	}
}

// historyOf converts entries to events. The checks ignore the kinds that only
// journals have.
func historyOf(entries []entry) (h deliveries.History) {
	for _, e := range entries {
		event := deliveries.Event{
			Kind: deliveries.Kind(e.Kind), Member: e.Member, Partition: strconv.Itoa(int(e.Partition)),
			Offset: e.Offset, Value: strconv.FormatInt(e.Record, 10), At: e.At, Began: e.Began,
			Generation: e.Generation, Instance: e.Instance, Workers: e.Parallel,
		}
		switch {
		case e.Kind == logEnd:
			// The log also has records whose acknowledgement never arrived.
			for offset := range e.Offset {
				h = append(h, deliveries.Event{Kind: deliveries.Produced, Partition: event.Partition, Offset: offset})
			}
		case e.CutOff && (e.Kind == lost || e.Kind == revoked):
			event.Kind = deliveries.Lost // a revocation that the cut interrupts cannot commit either
			h = slices.Insert(h, takeOver(h, event), event)
		default:
			h = append(h, event)
		}
	}
	return h
}

// takeOver returns the index at which another member was assigned a lost
// partition, or len(h). A member without a network notices its session's expiry
// at about the same time as the coordinator, so OnLost may follow the next
// owner's OnAssign. Its handlers must still have ended before that.
func takeOver(h deliveries.History, loss deliveries.Event) int {
	index := len(h)
	for i, e := range slices.Backward(h) {
		if e.Kind != deliveries.Assigned || e.Partition != loss.Partition {
			continue
		}
		if e.Member == loss.Member {
			break
		}
		index = i
	}
	return index
}

// checkCommits checks that no commit lowers a partition's offset, and that the
// last one is the end of the log.
func (v *verdict) checkCommits(entries []entry) {
	last, ends := map[int32]int64{}, map[int32]int64{}
	for _, e := range entries {
		switch e.Kind {
		case committed:
			if e.Offset < last[e.Partition] {
				v.fault(e, "partition %d: committed %d after %d", e.Partition, e.Offset, last[e.Partition])
			}
			last[e.Partition] = e.Offset
		case logEnd:
			ends[e.Partition] = e.Offset
		}
	}
	if len(ends) == 0 || !maps.Equal(last, ends) {
		v.faults = append(v.faults, fmt.Sprintf("the last commits are %v, want the log ends %v", last, ends))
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
