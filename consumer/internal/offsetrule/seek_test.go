package offsetrule

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
)

func toOffset(n int64) callbacks.Start { return callbacks.Start{From: callbacks.FromOffset, Offset: n} }

func toTime(ms int64) callbacks.Start {
	return callbacks.Start{From: callbacks.FromTimestamp, Time: time.UnixMilli(ms)}
}

// A case has the offsets for records in flight, for finished ones, and for a
// stopped partition. The records end before offset 100.
func TestSeek(t *testing.T) {
	const none, lookup = NoOffset, -2
	type offsets struct{ inFlight, finished, last int64 }
	earliest, latest := callbacks.Start{From: callbacks.FromEarliest}, callbacks.Start{From: callbacks.FromLatest}
	for _, c := range []struct {
		name string
		seek Seek
		want offsets
	}{
		{"1: back", Seek{Pending: true, To: toOffset(10)}, offsets{10, 10, none}},
		{"1: forward", Seek{Pending: true, To: toOffset(200)}, offsets{100, 100, none}},
		{"1: followed back", Seek{Began: 10, Processed: none}, offsets{100, 10, 10}},
		{"1: followed forward", Seek{Began: 200, Processed: none}, offsets{100, 100, 200}},
		{"2: below the log", Seek{Pending: true, To: toOffset(10), LogStart: 40}, offsets{40, 40, none}},
		{"2: all is below the log", Seek{Pending: true, To: toOffset(10), LogStart: 150}, offsets{100, 100, none}},
		{"2: the log's start has moved", Seek{Began: 10, Processed: 50, LogStart: 40}, offsets{100, 40, 50}},
		{"3: to the start", Seek{Pending: true, To: earliest}, offsets{lookup, 100, none}},
		{"3: to the end", Seek{Pending: true, To: latest}, offsets{100, 100, none}},
		{"3: to a delivered time", Seek{Pending: true, To: toTime(7), Newest: 7}, offsets{lookup, 100, none}},
		{"3: to a later time", Seek{Pending: true, To: toTime(8), Newest: 7}, offsets{100, 100, none}},
		{"3: records without a time", Seek{Pending: true, To: toTime(8)}, offsets{lookup, 100, none}},
		{"3: the fetch looks it up", Seek{To: earliest, Began: none, Processed: none}, offsets{100, 100, none}},
		{"4: unreadable", Seek{Began: 10, Processed: 10, Unreadable: true}, offsets{100, 100, none}},
		{"4: truncated", Seek{Began: 10, Processed: 5, Truncated: true}, offsets{100, 100, 5}},
		{"5: records were handled since", Seek{Began: 10, Processed: 30}, offsets{100, 10, 30}},
		{"5: the topic is gone", Seek{Began: 10, Processed: 30, Missing: true}, offsets{100, 10, none}},
	} {
		inFlight, known := c.seek.LimitInFlight(100)
		if !known {
			inFlight = lookup
		}
		got := offsets{inFlight, c.seek.LimitFinished(100), c.seek.Last()}
		if got != c.want {
			t.Errorf("rule %s: offsets = %+v, want %+v", c.name, got, c.want)
		}
	}
}
