package soak

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/deliveries"
	"github.com/assignkit/assignkit/internal/testkit/jsonlines"
)

// An entry is one line of a journal. Times are readings of the machine's monotonic clock, which all processes share.
type entry struct {
	At     time.Duration `json:"at"`
	Kind   string        `json:"kind"`
	Member string        `json:"member,omitempty"` // names a process: a restarted member has a new name
	Text   string        `json:"text,omitempty"`

	Partition  int32         `json:"partition,omitempty"`
	Offset     int64         `json:"offset,omitempty"`
	Record     int64         `json:"record,omitempty"` // the serial number in the record's value
	Began      time.Duration `json:"began,omitempty"`  // when the handler was called
	Generation int32         `json:"generation,omitempty"`
	Instance   string        `json:"instance,omitempty"` // of a static member
	Key        string        `json:"key,omitempty"`
	Parallel   bool          `json:"parallel,omitempty"` // the member has workers
	Deferred   bool          `json:"deferred,omitempty"`
	CutOff     bool          `json:"cutOff,omitempty"` // the member has no network

	Gauges map[string]int64 `json:"gauges,omitempty"`
}

// Kinds of entries.
const (
	produced  = string(deliveries.Produced) // the brokers acknowledged a record
	handled   = string(deliveries.Handled)  // a handler is about to return nil, or to acknowledge
	cancelled = string(deliveries.Cancelled)
	assigned  = string(deliveries.Assigned)
	revoked   = string(deliveries.Revoked)
	lost      = string(deliveries.Lost)
	killed    = string(deliveries.Killed)

	prepared   = "prepared"   // OnPrepare has begun
	discarded  = "discarded"  // OnDiscard
	committed  = "committed"  // a commit in __consumer_offsets, which the stage reads after the run
	logEnd     = "log end"    // a partition's end offset after the run
	rebalanced = "rebalanced" // a member completed a generation
	sampled    = "sampled"    // a long-lived member measured its resource usage
	noted      = "noted"      // an event that the report counts; Text names it
	failed     = "failed"     // an error that fails the run; Text describes it
)

// readJournals merges the journals of a directory in order of time.
func readJournals(dir string) ([]entry, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.jsonl"))
	if err != nil {
		return nil, err
	}
	var all []entry
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		entries, err := jsonlines.NewReader[entry](bytes.NewReader(text)).All()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		all = append(all, entries...)
	}
	slices.SortStableFunc(all, func(a, b entry) int { return cmp.Compare(a.At, b.At) })
	return all, nil
}

func TestReadJournals(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("a.jsonl", "{\"at\":2}\n{\"at\":")
	write("b.jsonl", "{\"at\":1}\n")
	if got, err := readJournals(dir); err != nil || len(got) != 2 || got[0].At != 1 {
		t.Errorf("got %v, %v; want the two complete lines in order of time", got, err)
	}
	write("b.jsonl", "{\"at\":\n{\"at\":1}\n")
	if _, err := readJournals(dir); err == nil {
		t.Error("a damaged line in the middle of a journal was accepted")
	}
}
