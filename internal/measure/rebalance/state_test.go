package main

import (
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// Every client goes through the events on an in-process cluster, and ends with
// exact states. Speed is not checked.
func TestClientsKeepState(t *testing.T) {
	cluster := embeddedtest.Start(t, embedded.Options{})
	timings := stateTimings{load: 10 * time.Millisecond, save: 2 * time.Millisecond, session: 6 * time.Second}
	for _, c := range stateClients {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			got, err := newRunner(t, "-heartbeat", "100ms").runState(t.Context(), cluster.Addrs(), c, timings, 0)
			if err != nil {
				t.Fatal(err)
			}
			for i, event := range stateEvents {
				moved, loads := len(got.windows[i].moved), int(got.loads[i])
				if (moved == 0) != (event == "rejoin") {
					t.Errorf("%s: %d partitions moved, want none in a rejoin and some in other events", event, moved)
				}
				if eager := strings.HasSuffix(c.name, "eager"); eager && loads < statePartitions {
					t.Errorf("%s: %d states loaded, want all %d", event, loads, statePartitions)
				} else if !eager && loads != moved {
					t.Errorf("%s: %d states loaded, want the %d that moved", event, loads, moved)
				}
			}
		})
	}
}

func TestStateRefusesAWrongRecord(t *testing.T) {
	for want, wrong := range map[string]delivery{
		"offset 0, want 1":         {partition: 0, offset: 0},
		"offset 2, want 1":         {partition: 0, offset: 2},
		"offset 0 without a state": {partition: 1, offset: 0},
	} {
		m := &member{name: "a", topic: "t", journal: newJournal(2), application: application{store: &store{}}}
		m.service = newService(m)
		if _, err := m.service.load(t.Context(), franzOffsets{"t": {0: {}}}); err != nil {
			t.Fatal(err)
		}
		m.deliver(0, 0)
		m.deliver(wrong.partition, wrong.offset)
		if err := m.journal.err(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error = %v, want %q", err, want)
		}
	}
}

func TestStateTable(t *testing.T) {
	var runs []result
	for _, x := range []float64{1, 2, 9} {
		moves := gaps{kept: []float64{10 * x, 20 * x}, moved: []float64{1000 * x, 70 * x}, control: []float64{15 * x}}
		stays := gaps{kept: []float64{50 * x}, control: []float64{x}}
		runs = append(runs, result{windows: []gaps{moves, stays, moves, moves}, loads: []int64{int64(x), 0, 3, 4}})
	}
	wantTable(t, stateTable([]client{{name: "c"}}, [][]result{runs}), `
| event | client | states loaded | longest pause, kept | longest pause, moved | all pauses together | noise |
|---|---|---|---|---|---|---|
| join | c | 2 | 40 ms | 2000 ms | 2.2 s | 30 ms |
| rejoin | c | 0 | 100 ms | – | 0.1 s | 2 ms |
| stop | c | 3 | 40 ms | 2000 ms | 2.2 s | 30 ms |
| crash | c | 4 | 40 ms | 2000 ms | 2.2 s | 30 ms |
`)
}
