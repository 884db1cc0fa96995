package loadreport

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// A writer is a reporter whose measurements the test sets.
type writer struct {
	*Reporter
	workers []*partition.Worker
	results []meter.Result
}

// newWriter returns a writer that has stored the reports of idle partitions.
func newWriter(partitions int32) *writer {
	w := &writer{Reporter: New(Options{})}
	for p := range partitions {
		worker := &partition.Worker{}
		worker.At = parttest.At(p)
		w.workers = append(w.workers, worker)
		w.results = append(w.results, meter.Result{Report: complete(workload.Report{Cost: 0.01}), Known: true})
	}
	w.step()
	return w
}

// step waits for an interval, and describes the reports that are then stored.
func (w *writer) step() (list []string) {
	time.Sleep(Interval)
	w.track(w.workers)
	for _, h := range w.owned {
		h.end = 0
	}
	due := w.due(1, w.results)
	w.noteStored(due)
	for _, h := range w.owned {
		entry, ok := due[h.at]
		if ok {
			list = append(list, describe(h.at.Partition, entry.Idle, entry.IdleSum))
		}
	}
	return list
}

func describe(p int32, idle bool, sum uint64) string {
	return fmt.Sprintf("%d idle=%v sum=%x", p, idle, sum)
}

func busy(p int32) string                  { return describe(p, false, 0) }
func idle(p int32) string                  { return describe(p, true, 0) }
func first(p int32, idleSum uint64) string { return describe(p, false, idleSum) }

func (w *writer) setSlowness(slowness float64) {
	for i := range w.results {
		w.results[i].Slowness = slowness
	}
}

func TestReportsThatAreDue(t *testing.T) {
	const n = manyPartitions + 2
	allIdle, lastWoke := first(0, sumOf(1, n)), first(0, sumOf(1, n-1))
	renewed := []string{allIdle}
	for p := int32(1); p < n; p++ {
		renewed = append(renewed, idle(p))
	}
	for name, c := range map[string]struct {
		change func(w *writer, last *meter.Result)
		want   []string
	}{
		"nothing changes": {func(*writer, *meter.Result) {}, nil},
		"a little work":   {func(_ *writer, last *meter.Result) { last.Arrivals = 0.5 }, nil},
		"reports age":     {func(*writer, *meter.Result) { time.Sleep(workload.Refresh - Interval) }, renewed},
		"work arrives":    {func(_ *writer, last *meter.Result) { last.Arrivals = 5 }, []string{lastWoke, busy(n - 1)}},
		"records wait":    {func(_ *writer, last *meter.Result) { last.Waiting = 50 }, []string{lastWoke, busy(n - 1)}},
		"untimed records": {func(_ *writer, last *meter.Result) {
			last.Unmeasured = true
		}, []string{lastWoke, busy(n - 1)}},
		"work changes": {func(w *writer, last *meter.Result) {
			last.Arrivals = 50
			w.step()
			last.Arrivals = 60
		}, []string{busy(n - 1)}},
		"work ends": {func(w *writer, last *meter.Result) {
			last.Arrivals = 50
			w.step()
			last.Arrivals = 0
		}, []string{allIdle, idle(n - 1)}},
		"the member fails": {func(w *writer, _ *meter.Result) { w.results[0].Failing = true }, []string{allIdle}},
		"an idle report hides half of a slowdown": {func(w *writer, _ *meter.Result) {
			w.owned[n-1].stored.At = time.Time{}
			w.setSlowness(1.1)
			w.step()
			w.setSlowness(1.25)
		}, []string{allIdle}},
		"the last partition goes": {func(w *writer, _ *meter.Result) {
			w.workers = w.workers[:n-1]
		}, []string{lastWoke}},
		"the first partition goes": {func(w *writer, _ *meter.Result) {
			w.workers = w.workers[1:]
		}, []string{first(1, sumOf(2, n))}},
		"only an idle partition stays": {func(w *writer, _ *meter.Result) {
			w.workers = w.workers[1:2]
		}, []string{busy(1)}},
		"the first partition comes back": {func(w *writer, _ *meter.Result) {
			all := w.workers
			w.workers = all[1:]
			w.step()
			w.workers = all
		}, []string{allIdle, idle(1)}},
	} {
		tune.Bubble(t, func(t *testing.T) {
			w := newWriter(n)
			c.change(w, &w.results[n-1])
			got := w.step()
			if !slices.Equal(got, c.want) {
				t.Errorf("%s: stored = %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestIsIdle(t *testing.T) {
	for name, c := range map[string]struct {
		report     workload.Report
		partitions int
		want       bool
	}{
		"a rare record":      {workload.Report{Arrivals: 0.1, Cost: 0.01}, 100, true},
		"a costly record":    {workload.Report{Arrivals: 0.1, Cost: 0.1}, 100, false},
		"many free records":  {workload.Report{Arrivals: 100}, 100, false},
		"only a few to skip": {workload.Report{}, manyPartitions - 1, false},
	} {
		got := isIdle(new(complete(c.report)), c.partitions)
		if got != c.want {
			t.Errorf("%s: isIdle() = %v, want %v", name, got, c.want)
		}
	}
}
