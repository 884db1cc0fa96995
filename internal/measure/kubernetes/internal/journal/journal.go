// Package journal records what the pods of an experiment do, and derives figures
// from that. All pods append to one file, so its order is that of the events.
package journal

import (
	"encoding/json"
	"os"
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
