package workload_test

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// sample is a report of format version 1. It must stay readable.
const sample = "assignkit-load:1 af63dc4c8601ec8c 1700000000000 120 0.004 35 1.5 1.25 4 1"

var now = time.UnixMilli(1700000000000)

func TestVersion1(t *testing.T) {
	want := workload.Report{
		Writer: workload.WriterOf("a", ""), At: now, Arrivals: 120, Cost: 0.004, Waiting: 35,
		Slowness: 1.5, Slowdown: 1.25, Slots: 4, PartitionSlots: 1,
	}
	for _, text := range []string{sample, sample + " 7 later"} {
		if got, err := workload.Decode(text); got != want || err != nil {
			t.Errorf("%q: %+v, %v", text, got, err)
		}
	}
	if got := want.Encode(); got != sample {
		t.Errorf("encoded as %q", got)
	}
}

// Older members read the first ten fields, and ignore the rest.
func TestOptionalFields(t *testing.T) {
	const text = sample + " delay=3.5 burst=2 done=90 failing unmeasured needed=7.25 from=4 from-done=80" +
		" up-to=8 vain=1 idle idle-sum=fedcba9876543210"
	want, _ := workload.Decode(sample)
	want.Delay = 3.5
	want.Burst = 2
	want.Throughput = 90
	want.Failing = true
	want.Unmeasured = true
	want.Gauge = workload.GaugeState{Needed: 7.25, Members: 4, Throughput: 80, Limit: 8, Vain: 1}
	want.Idle, want.IdleSum = true, 0xfedcba9876543210
	got, err := workload.Decode(text)
	if got != want || err != nil || want.Encode() != text {
		t.Errorf("decoded as %+v, %v; encoded as %q", got, err, want.Encode())
	}
}

func TestAnUnknownCostIsTheMeanCost(t *testing.T) {
	g, unknown := group(2, "a"), report("a", 0, 6, 1)
	unknown.Cost, unknown.Unmeasured = 0, true
	workload.NewSurvey(workload.Reports{at(0): report("a", 0, 2, 1), at(1): unknown}, g.Members, now).Apply(g)
	if got := g.Topics[0].Signals[strategy.SignalLoadWork]; !slices.Equal(got, []float64{2, 6}) {
		t.Errorf("work %v", got)
	}
}

func TestBadReports(t *testing.T) {
	for text, want := range map[string]string{
		"":                                       "no load report",
		"assignkit:first-added=3":                "no load report",
		strings.Replace(sample, ":1", ":2", 1):   `version "2"`,
		sample[:len(sample)-2]:                   "incomplete",
		strings.Replace(sample, "af", "z", 1):    "writer or time",
		strings.Replace(sample, "120", "NaN", 1): `"NaN"`,
		strings.Replace(sample, "120", "-1", 1):  `"-1"`,
		sample + " delay=soon":                   `"soon"`,
		strings.Replace(sample, "1.5", "0", 1):   "no speed",
	} {
		if _, err := workload.Decode(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", text, err, want)
		}
	}
}

// FuzzDecode checks that any readable report gives valid signals.
func FuzzDecode(f *testing.F) {
	f.Add(sample)
	f.Add(sample + " delay=1e12 burst=3 failing")
	f.Add("assignkit-load:1 af63dc4c8601ec8c 1700000000000 1e12 1e12 1e12 1e-12 1e12 1e12 1e12")
	f.Fuzz(func(t *testing.T, text string) {
		if r, err := workload.Decode(text); err == nil {
			g := group(2, "a", "b")
			workload.NewSurvey(workload.Reports{at(0): r}, g.Members, now).Apply(g)
			if err := g.Check(); err != nil {
				t.Error(err)
			}
		}
	})
}

func at(p int32) strategy.TopicPartition { return strategy.TopicPartition{Topic: "t", Partition: p} }

func group(partitions int32, ids ...string) *strategy.Group {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: partitions}}}
	for _, id := range ids {
		g.Members = append(g.Members, strategy.Member{ID: id, Topics: []string{"t"}})
	}
	return g
}

func report(writer string, age time.Duration, work, slots float64) workload.Report {
	return workload.Report{
		Writer: workload.WriterOf(writer, ""), At: now.Add(-age), Arrivals: work, Cost: 1,
		Slowness: 1, Slowdown: 1, Slots: slots, PartitionSlots: 1,
	}
}

func TestSurvey(t *testing.T) {
	g := group(5, "late", "b", "new")
	g.Members[2].Capacity = 2
	workload.NewSurvey(workload.Reports{
		at(0): report("late", time.Hour, 1, 4), // a member's clock may be wrong
		at(1): report("late", 2*time.Hour, 100, 8),
		at(2): report("b", 0, 2, 4),
		at(3): report("gone", time.Second, 6, 1),
		at(4): report("long gone", time.Hour, 100, 1),
	}, g.Members, now).Apply(g)
	if got := g.Topics[0].Signals[strategy.SignalLoadWork]; !slices.Equal(got, []float64{1, 3, 2, 6, 3}) {
		t.Errorf("work %v", got)
	}
	for i, want := range []float64{4, 4, 8} {
		if got := g.Members[i].Signals[strategy.SignalLoadSpeed]; got != want {
			t.Errorf("%s has the speed %v, want %v", g.Members[i].ID, got, want)
		}
	}
}

func TestMembersNeeded(t *testing.T) {
	one, slowed := workload.Member{Speed: 1, PartitionSpeed: 1, Slowdown: 1}, workload.Member{
		Speed: 0.25, PartitionSpeed: 0.25, Slowdown: 4,
	}
	even := slices.Repeat([]float64{0.2}, 8)
	for name, c := range map[string]struct {
		work    []float64
		members []workload.Member
		want    float64
		hot     []int
	}{
		"even":            {even, []workload.Member{one}, 2, nil},
		"idle":            {[]float64{0, 0}, []workload.Member{one}, 1, nil},
		"hot partitions":  {[]float64{5, 0, 9, 0.4}, []workload.Member{one}, 2.5, []int{2, 0}},
		"indivisible":     {[]float64{0.6, 0.6, 0.6, 0.6}, []workload.Member{one}, 4, nil},
		"one slow member": {even, []workload.Member{one, slowed}, 2, nil},
		"shared slowdown": {even, []workload.Member{slowed, slowed, slowed}, 2, nil},
		"one goroutine":   {[]float64{3}, []workload.Member{{Speed: 8, PartitionSpeed: 1, Slowdown: 1}}, 1, []int{0}},
	} {
		m := workload.Model{Work: c.work, Members: c.members}
		if got := m.MembersNeeded(); math.Abs(got-c.want) > 1e-9 || !slices.Equal(m.TooHot(), c.hot) {
			t.Errorf("%s: %v members, too hot %v; want %v, %v", name, got, m.TooHot(), c.want, c.hot)
		}
	}
}
