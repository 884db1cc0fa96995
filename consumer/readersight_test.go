package consumer

import (
	"io"
	"log/slog"
	"testing"
)

// newReaderLooker makes a reader that looks at topics, without brokers: the test says what it sees.
func newReaderLooker(t *testing.T, wait bool, ranges ...Range) *readerTopics {
	t.Helper()
	r, err := NewReader(ReaderConfig{Brokers: []string{"nobody:1"}, Ranges: ranges, WaitMissing: wait, Logger: slog.New(slog.NewTextHandler(io.Discard, nil))})
	if err != nil {
		t.Fatal(err)
	}
	run := newReaderRun(t.Context(), r, nil)
	t.Cleanup(func() { run.events.close(nil) })
	run.bounds = newFinder(run)
	run.topics = &readerTopics{
		run: run, names: []string{"orders"}, known: map[string]topic{}, missing: map[string]bool{},
		doubts: map[string]doubt{},
	}
	return run.topics
}

// TestReaderSights has brokers tell of a topic that comes, grows, goes, and is another one, some of them later than others.
func TestReaderSights(t *testing.T) {
	one, two := is("orders", 3, 1), is("orders", 2, 2)
	fewer := is("orders", 2, 1)
	l := newReaderLooker(t, true, Range{Topic: "orders"})
	for i, step := range []struct {
		what   string
		sees   []topic
		unsure bool
		parts  int
		lives  bool // of partition 0: another one begins
	}{
		{"not there", nil, true, 0, false},
		{"there", []topic{one}, false, 3, false},
		{"by a broker that is behind", []topic{fewer}, true, 3, false},
		{"by it again", []topic{fewer}, true, 3, false},
		{"and again", []topic{fewer}, true, 3, false},
		{"by a broker that does not know it", nil, true, 3, false},
		{"there", []topic{one}, false, 3, false},
		{"by a broker that does not know it", nil, true, 3, false},
		{"another one", []topic{two}, false, 2, true},
		{"by a broker that does not know it", nil, true, 2, false},
		{"another one", []topic{two}, false, 2, false},
		{"not there", nil, true, 2, false},
		{"gone", nil, true, 2, true},
		{"back with the same id", []topic{two}, false, 2, false},
		{"a third", []topic{is("orders", 1, 3)}, false, 1, true},
	} {
		var before *life
		if parts := l.run.list(); len(parts) > 0 {
			before = parts[0].now()
		}
		unsure := l.take(sight{found: there(step.sees...)})
		parts := l.run.list()
		if unsure != step.unsure || len(parts) != step.parts {
			t.Errorf("step %d, %s: unsure %v, %d partitions", i, step.what, unsure, len(parts))
		}
		if before != nil && (parts[0].now() != before) != step.lives {
			t.Errorf("step %d, %s: the partition begins anew: %v", i, step.what, !step.lives)
		}
		if l.run.failure != nil {
			t.Fatalf("step %d, %s: %v", i, step.what, l.run.failure)
		}
	}
}

// TestReaderSightsOfPartitions has a broker that is behind not end a reader of a partition of which it does not know yet.
func TestReaderSightsOfPartitions(t *testing.T) {
	l := newReaderLooker(t, false, Range{Topic: "orders", Partitions: []int32{0, 2}})
	l.take(sight{found: there(is("orders", 3, 1))})
	for range 3 {
		if unsure := l.take(sight{found: there(is("orders", 2, 1))}); !unsure || l.run.failure != nil {
			t.Errorf("unsure %v, failure %v", unsure, l.run.failure)
		}
	}
}
