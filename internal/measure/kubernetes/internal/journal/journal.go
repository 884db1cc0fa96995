// Package journal records what the pods of an experiment do, and derives figures
// from that. All pods append to one file, so its order is that of the events.
package journal

import (
	"encoding/json"
	"os"
	"slices"
	"time"
)

// A Kind says what happened to a partition.
type Kind string

// The kinds of events.
const (
	Load    Kind = "load"    // loading its state began
	Cold    Kind = "cold"    // it was assigned before its state was loaded
	Assign  Kind = "assign"  // the process owns it
	Release Kind = "release" // it was revoked or lost
	Record  Kind = "record"  // one of its records was handled
)

// An Event is one line of a journal.
type Event struct {
	At        time.Time     `json:"at"`
	Process   int           `json:"process"`
	Kind      Kind          `json:"kind"`
	Partition int32         `json:"partition"`
	Offset    int64         `json:"offset,omitempty"`
	Delay     time.Duration `json:"delay,omitempty"` // since the record was produced
}

// A Writer appends one process's events. It is safe for concurrent use.
type Writer struct{ file *os.File }

// Append opens an existing journal for the rest of this process's life.
func Append(path string) (*Writer, error) {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return nil, err
	}
	return &Writer{file}, nil
}

// Write sets an event's time and process, and appends it. It uses one system
// call, so that lines do not mix and a kill loses none.
func (w *Writer) Write(e Event) error {
	e.At = time.Now()
	e.Process = os.Getpid()
	return json.NewEncoder(w.file).Encode(e)
}

// Figures sum up a journal.
type Figures struct {
	Loads float64       // state loads that began, per partition
	Cold  int           // assignments whose state was not loaded
	Delay time.Duration // the longest time until a record was first handled
	Lost  int           // stored records that were never handled
}

type position struct {
	partition int32
	offset    int64
}

// Measure sums up the events from a given time on. Stored has the number of
// records in each partition. Lost covers all of those, whatever their time.
func Measure(events []Event, from time.Time, stored []int64) Figures {
	var figures Figures
	loads := 0
	handled := map[position]int{}
	for _, event := range events {
		// Earlier events count here too: they decide whether a record is a
		// repeat.
		record := position{event.Partition, event.Offset}
		if event.Kind == Record {
			handled[record]++
		}
		if event.At.Before(from) {
			continue
		}

		switch {
		case event.Kind == Load:
			loads++
		case event.Kind == Cold:
			figures.Cold++
		case event.Kind == Record && handled[record] == 1:
			figures.Delay = max(figures.Delay, event.Delay)
		}
	}

	figures.Loads = float64(loads) / float64(len(stored))
	figures.Lost = countLost(handled, stored)
	return figures
}

func countLost(handled map[position]int, stored []int64) int {
	lost := 0
	for partition, records := range stored {
		for offset := range records {
			if handled[position{int32(partition), offset}] == 0 {
				lost++
			}
		}
	}
	return lost
}

const (
	// quietTime is longer than a warm-up and its rebalances, during which the
	// journal shows no move.
	quietTime = 12 * time.Second
	// promptDelay is the longest delay in a partition without a backlog.
	promptDelay = 3 * time.Second
)

// IsStable reports whether no partition has moved lately, all have caught up,
// and at least the given number of members handle records.
func IsStable(events []Event, now time.Time, partitions, members int) bool {
	caughtUp := map[int32]bool{}
	working := map[int]bool{}
	for _, e := range slices.Backward(events) {
		if now.Sub(e.At) > quietTime {
			break
		}
		if e.Kind != Record {
			return false
		}
		working[e.Process] = true
		if e.Delay <= promptDelay {
			caughtUp[e.Partition] = true
		}
	}
	return len(caughtUp) == partitions && len(working) >= members
}
