package journal

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/jsonlines"
)

func TestReaderFollowsWriters(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	reader := jsonlines.NewReader[Event](file)
	for i := range 3 {
		writer, err := Append(path)
		if err != nil {
			t.Fatal(err)
		}
		defer writer.file.Close()
		err = writer.Write(Event{Kind: Record, Partition: 7, Offset: int64(i), Delay: 5})
		if err != nil {
			t.Fatal(err)
		}
		events, err := reader.All()
		if err != nil || len(events) != i+1 {
			t.Fatalf("events = %v, %v; want %d", events, err, i+1)
		}
		got := events[i]
		want := Event{At: got.At, Process: os.Getpid(), Kind: Record, Partition: 7, Offset: int64(i), Delay: 5}
		if got != want || got.At.IsZero() {
			t.Errorf("got %+v, want %+v with a time", got, want)
		}
	}
}

func event(second int64, process int, kind Kind, partition int32) Event {
	return Event{At: time.Unix(second, 0), Process: process, Kind: kind, Partition: partition}
}

func record(second int64, process int, partition int32, offset int64, delay time.Duration) Event {
	e := event(second, process, Record, partition)
	e.Offset = offset
	e.Delay = delay
	return e
}

func TestMeasure(t *testing.T) {
	events := []Event{
		// Before the measurement, only handled records count.
		event(1, 1, Load, 0), event(1, 1, Cold, 0), event(1, 1, Assign, 0), event(1, 1, Assign, 1),
		event(1, 1, Assign, 2), event(2, 1, Release, 2),
		record(3, 1, 0, 0, time.Minute), record(3, 1, 0, 0, time.Minute),

		record(10, 1, 1, 0, time.Second),
		event(11, 2, Load, 0), event(12, 1, Release, 0), event(12, 2, Cold, 0), event(13, 2, Assign, 0),
		record(14, 2, 0, 0, time.Hour), // a repeat has no delay
		record(14, 2, 0, 2, 4*time.Second),
		record(15, 2, 0, 3, 0), // produced after the count of stored records
	}
	got := Measure(events, time.Unix(10, 0), []int64{3, 1, 2, 0})
	want := Figures{Loads: 0.25, Cold: 1, Delay: 4 * time.Second, Lost: 3}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestIsStable(t *testing.T) {
	first, second := record(99, 1, 0, 0, 0), record(99, 2, 1, 0, 0)
	for name, c := range map[string]struct {
		events []Event
		want   bool
	}{
		"an old move":        {[]Event{event(80, 1, Assign, 0), first, second}, true},
		"a recent load":      {[]Event{event(95, 1, Load, 1), first, second}, false},
		"a silent partition": {[]Event{record(80, 2, 1, 0, 0), first, record(99, 2, 0, 1, 0)}, false},
		"a backlog":          {[]Event{first, record(99, 2, 1, 0, time.Minute)}, false},
		"an idle member":     {[]Event{first, record(99, 1, 1, 0, 0)}, false},
		"no events":          {nil, false},
	} {
		got := IsStable(c.events, time.Unix(100, 0), 2, 2)
		if got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
