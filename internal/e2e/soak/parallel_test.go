package soak

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// checkKeyOrder checks that records with the same partition and key are handled
// one at a time in offset order, even across owners. Only a new owner may
// return to a lower offset, and only to a record that was handled before.
// checkDeliveries decides whether such a repeat is allowed.
func (v *verdict) checkKeyOrder(entries []entry) {
	type key struct {
		partition int32
		key       string
	}
	last, highest := map[key]entry{}, map[key]int64{}
	since, seen := map[int32]time.Duration{}, map[[2]int64]bool{}
	for _, e := range entries {
		if e.Kind == assigned {
			since[e.Partition] = e.At
		}
		if e.Kind != handled || e.Key == "" {
			continue
		}
		k, record := key{e.Partition, e.Key}, [2]int64{int64(e.Partition), e.Offset}
		switch before := last[k]; {
		case e.Began < before.At:
			v.fault(e, "offsets %d and %d of partition %d overlap in one key", before.Offset, e.Offset, e.Partition)
		case e.Offset < highest[k] && !seen[record], e.Offset < before.Offset && before.At > since[e.Partition]:
			v.fault(e, "offset %d of partition %d is out of key order", e.Offset, e.Partition)
		}
		last[k] = e
		highest[k] = max(highest[k], e.Offset)
		seen[record] = true
	}
}

// checkPreparations checks that each OnPrepare is followed by exactly one
// OnAssign or OnDiscard, unless the member is killed first.
func (v *verdict) checkPreparations(entries []entry) {
	type key struct {
		member    string
		partition int32
	}
	open := map[key]entry{}
	for _, e := range entries {
		k := key{e.Member, e.Partition}
		_, isOpen := open[k]
		switch e.Kind {
		case prepared:
			if isOpen {
				v.fault(e, "partition %d is prepared twice", e.Partition)
			}
			open[k] = e
		case discarded:
			if !isOpen {
				v.fault(e, "partition %d is discarded without an open preparation", e.Partition)
			}
			delete(open, k)
		case assigned:
			delete(open, k)
		case killed:
			maps.DeleteFunc(open, func(k key, _ entry) bool { return k.member == e.Member })
		}
	}
	for _, e := range open {
		v.fault(e, "partition %d was prepared, but neither assigned nor discarded", e.Partition)
	}
}

func TestJudgeWorkersAndPreparations(t *testing.T) {
	keyOrder, preparations := (*verdict).checkKeyOrder, (*verdict).checkPreparations
	record := func(key string, offset int64) entry { return entry{Kind: handled, Key: key, Offset: offset} }
	a0 := record("a", 0)
	a1 := record("a", 1)
	a2 := record("a", 2)
	b1 := record("b", 1)
	prepare, discard := entry{Kind: prepared}, entry{Kind: discarded}
	assign := entry{Kind: assigned, Parallel: true}
	for _, test := range []struct {
		name  string
		check func(*verdict, []entry)
		run   []entry
		fault string
	}{
		{"keys overtake each other", keyOrder, []entry{assign, b1, a0, a2}, ""},
		{"new owner repeats", keyOrder, []entry{assign, a0, a1, assign, a0, a1}, ""},
		{"owner goes back", keyOrder, []entry{assign, a0, a1, a0}, "out of key order"},
		{"new owner fills a gap", keyOrder, []entry{assign, a1, assign, a0}, "out of key order"},
		{"overlap", keyOrder, []entry{assign, a0, {Kind: handled, Key: "a", Offset: 1, Began: 1}}, "overlap"},
		{"all endings", preparations, []entry{prepare, assign, prepare, discard, prepare, {Kind: killed}}, ""},
		{"no ending", preparations, []entry{prepare}, "neither"},
		{"two endings", preparations, []entry{prepare, assign, discard}, "without an open"},
		{"two preparations", preparations, []entry{prepare, prepare, assign}, "twice"},
	} {
		run := slices.Clone(test.run)
		for i := range run {
			run[i].At = time.Duration(i + 1)
			if run[i].Began == 0 {
				run[i].Began = run[i].At
			}
		}
		v := verdict{counts: map[string]int{}}
		test.check(&v, run)
		got := strings.Join(v.faults, "\n")
		if !strings.Contains(got, test.fault) || (got == "") != (test.fault == "") {
			t.Errorf("%s: got %q, want %q", test.name, got, test.fault)
		}
	}
}
