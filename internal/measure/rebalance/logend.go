package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
)

// The log-end workloads measure a consumer that keeps up with its producer.
const (
	logEndName    = "log-end"
	logEndLinger  = 5 * time.Millisecond
	logEndWorkers = 32
	largeFetchMin = 64 << 10
	fetchMinShape = logEndName + "-5000" // the only workload with fetchMinReader

	franzPartitionReader = "franz-go per partition"
	franzPoolReader      = "franz-go pool"
	workersReader        = "assignkit workers"
	fetchMinReader       = "assignkit Fetch.Min"
)

// A reader has fallen behind if it passes either limit.
const (
	minRateShare = 0.95
	maxP99       = time.Second
)

// logEndReaders lists the readers that no other workload has.
var logEndReaders = []reader{
	{franzPartitionReader, readFranzPartitions},
	{franzPoolReader, readFranzPool},
	{workersReader, readAssignkitRecords},
	{fetchMinReader, readAssignkitRecords},
}

// warmBroker produces for one window, so that the first reader does not wait
// for a cold JVM.
func warmBroker(ctx context.Context, l load) error {
	stop, err := startTrickle(ctx, l)
	if err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-time.After(l.Window):
	}
	return errors.Join(ctx.Err(), stop())
}

// touchHeap writes to size bytes and frees them. Later allocations then reuse
// mapped pages, as in a long-running service, and cause no page faults.
func touchHeap(size int) {
	runtime.GC()
	runtime.KeepAlive(bytes.Repeat([]byte{1}, size))
	runtime.GC()
}

// measureLogEnd measures one window of stamped records. It fails if the reader
// falls behind, or loses or repeats a record.
func measureLogEnd(l load, t *tally) (usage, error) {
	t.arrivals.awaitPartitions()
	time.Sleep(l.WarmUp)
	first := t.arrivals.next()
	u, err := measureWindow(l, t)
	if err != nil {
		return usage{}, err
	}
	u.Latency, err = t.arrivals.since(first)
	if err != nil {
		return usage{}, err
	}
	rate := float64(u.Records) / u.Took.Seconds()
	least := minRateShare * float64(l.Rate)
	// The short window of -quick says nothing about speed.
	if l.Window > time.Second && (rate < least || u.Latency.P99 > maxP99) {
		return usage{}, fmt.Errorf("fell behind: %.0f records/s with a p99 of %v, want at least %.0f and at most %v",
			rate, u.Latency.P99, least, maxP99)
	}
	return u, nil
}

// logEndTable returns a row for each reader of each log-end workload.
func (r *Report) logEndTable() table {
	t := table{
		title: "One process reads at the end of the log",
		head:  []string{"records", "reader", "rounds", "CPU per record, µs", "CPU ÷ peer", "p50, ms", "p99, ms"},
	}
	for _, s := range shapes {
		if !s.logEnd {
			continue
		}
		loads := r.shape(s.name).Loads
		for _, l := range loads {
			cells := []string{
				s.title, l.Client, strconv.Itoa(len(l.CPU)), medianCell(l.CPU, 1e3), peerCell(loads, l.Client),
				medianCell(l.P50, 1), medianCell(l.P99, 1),
			}
			t.add(cells, s.name+", "+l.Client, l.Problem)
		}
	}
	return t
}

func medianCell(list []float64, unit float64) string {
	if len(list) == 0 {
		return none
	}
	return fmt.Sprintf("%.1f", stats.Median(list)/unit)
}

// peerCell formats a reader's CPU time as a multiple of its peer's.
func peerCell(loads []Load, reader string) string {
	peer, label := franzReader, "franz-go"
	switch reader {
	case dropInReader, dropInBaseline:
		peer, label = dropInBaseline, "Sarama"
	case workersReader:
		peer, label = franzPoolReader, franzPoolReader
	}

	ratio, ok := medianRatio(loads, reader, peer, ofCPU)
	if !ok || reader == peer {
		return none
	}
	return fmt.Sprintf("%.2f × %s", ratio, label)
}
