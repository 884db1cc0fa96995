package soak

import (
	"slices"
	"strings"
	"testing"
	"time"
)

// cleanRun returns the journal of a run without faults. Member "a" hands a
// partition to "b". Then "b" is killed, and "c" handles its last record again.
// Samples are at 13 to 24, commits at 25 and 26, and the log's end at 27.
func cleanRun() []entry {
	run := []entry{
		0:  {Kind: produced, Offset: 0, Record: 1},
		1:  {Kind: produced, Offset: 1, Record: 2},
		2:  {Kind: produced, Offset: 2, Record: 3},
		3:  {Kind: assigned, Member: "a"},
		4:  {Kind: handled, Member: "a", Offset: 0, Record: 1},
		5:  {Kind: handled, Member: "a", Offset: 1, Record: 2},
		6:  {Kind: revoked, Member: "a"},
		7:  {Kind: assigned, Member: "b"},
		8:  {Kind: handled, Member: "b", Offset: 2, Record: 3},
		9:  {Kind: killed, Member: "b"},
		10: {Kind: assigned, Member: "c"},
		11: {Kind: handled, Member: "c", Offset: 2, Record: 3},
		12: {Kind: revoked, Member: "c"},
	}
	for range 12 {
		run = append(run, entry{Kind: sampled, Member: "a", Gauges: map[string]int64{}})
	}
	run = append(run, entry{Kind: committed, Offset: 2}, entry{Kind: committed, Offset: 3})
	run = append(run, entry{Kind: logEnd, Offset: 3})
	for i := range run {
		run[i].At, run[i].Began = time.Duration(i), time.Duration(i)
	}
	return run
}

func TestJudge(t *testing.T) {
	swap := func(i, j int) func([]entry) { return func(r []entry) { r[i], r[j] = r[j], r[i] } }
	leak := func(gauge string, perSample int64) func([]entry) {
		return func(r []entry) {
			for i, e := range r[13:25] {
				e.Gauges[gauge] = int64(i) * perSample
			}
		}
	}
	// lateLoss makes "b" lose its partition after "c" was assigned it.
	lateLoss := func(cutOff bool) func([]entry) {
		return func(r []entry) {
			r[9].Kind, r[9].CutOff = lost, cutOff
			swap(9, 10)(r)
		}
	}
	for _, test := range []struct {
		name   string
		change func([]entry)
		fault  string
	}{
		{"clean", func([]entry) {}, ""},
		{"repeat after a loss", func(r []entry) { r[9].Kind = lost }, ""},
		{"repeat after a revocation without a network", func(r []entry) { r[9].Kind, r[9].CutOff = revoked, true }, ""},
		{"spike", func(r []entry) { r[24].Gauges[goroutines] = 1000 }, ""},
		{"record skipped", func(r []entry) { r[5].Kind = cancelled }, "never handled"},
		{"wrong value", func(r []entry) { r[5].Record = 9 }, "never handled"},
		{"repeat after a revocation", func(r []entry) { r[9].Kind = revoked }, "is repeated"},
		{"assigned before revoked", swap(6, 7), "while a owns it"},
		{"assigned before death", swap(9, 10), "while b owns it"},
		{"assigned before a loss", lateLoss(false), "while b owns it"},
		{"assigned before a loss without a network", lateLoss(true), ""},
		{"handler outlasts a take-over", func(r []entry) { lateLoss(true)(r); swap(8, 9)(r) }, "without owning"},
		{"two owners in a generation", func(r []entry) { r[6].Generation, r[7].Generation = 1, 1 }, "in generation 1"},
		{"unacknowledged record skipped", func(r []entry) { r[26].Offset, r[27].Offset = 4, 4 }, "never handled"},
		{"commit goes back", swap(25, 26), "committed 2 after 3"},
		{"last commit missing", func(r []entry) { r[26] = entry{} }, "the last commits"},
		{"commits not read", func(r []entry) { clear(r[25:]) }, "the last commits"},
		{"handler ends late", swap(5, 6), "without owning"},
		{"handler begins early", func(r []entry) { r[8].Began = 6 }, "without owning"},
		{"reordered", swap(4, 5), "out of order"},
		{"no OnRevoke", func(r []entry) { r[12] = entry{} }, "never given up"},
		{"stray OnRevoke", func(r []entry) { r[13] = r[12] }, "was not owned"},
		{"failure", func(r []entry) { r[13] = entry{Kind: failed, Text: "crash"} }, "crash"},
		{"heap leak", leak(heap, 100), heap + " grew"},
		{"leak outside the heap", leak(rss, 2000), rss + " grew"},
		{"goroutine leak", leak(goroutines, 2), goroutines + " grew"},
		{"descriptor leak", leak(descriptors, 1), descriptors + " grew"},
		{"no samples", func(r []entry) { clear(r[13:]) }, "too few samples"},
		{"no records", func(r []entry) { clear(r[:13]) }, "no record"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := cleanRun()
			test.change(run)
			faults := judge(run).faults
			if slices.ContainsFunc(faults, func(f string) bool { return strings.Contains(f, test.fault) }) != (test.fault != "") {
				t.Errorf("got %q, want %q", faults, test.fault)
			}
		})
	}
}

func TestReport(t *testing.T) {
	report := judge(cleanRun()).report()
	for _, row := range []string{"| records produced | 3 |", "| records handled | 4 |", "| records repeated | 1 |"} {
		if !strings.Contains(report, row) {
			t.Errorf("%q is missing from\n%s", row, report)
		}
	}
}
