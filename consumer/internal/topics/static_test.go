package topics_test

import (
	"log/slog"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/ranges"
	"github.com/assignkit/assignkit/consumer/internal/topics"
)

// A reader connects a Static watcher to the partition tracking that
// consumer.Reader uses. It needs no brokers.
type reader struct {
	*topics.Static
	set      *ranges.Set
	restarts int // deletions and recreations of a topic that was being read
}

func newReader(t *testing.T, waitMissing bool, r ranges.Range) *reader {
	t.Helper()
	reader := &reader{}
	restart := func() {
		if len(reader.set.All()) > 0 {
			reader.restarts++
		}
	}
	reader.set = ranges.New(ranges.Options{
		Ranges: []ranges.Range{r}, WaitMissing: waitMissing, Handlers: t.Context(), Reading: t.Context(),
		NewDispatcher: func(*partition.Partition) partition.Dispatcher { return nil },
		Fail:          func(err error) { t.Errorf("the reader fails: %v", err) },
		RangeError:    func(_ string, _ int32, err error) error { return err },
		Events: ranges.Events{Events: topics.Events{
			Missing: func(string) { restart() }, Recreated: func(string, int32) { restart() },
			Found: func(string, int32) {},
		}},
	})
	cache := topics.NewCache(sarama.NewConfig(), nil, nil)
	reader.Static = topics.NewStatic(cache, []string{r.Topic}, 0, slog.New(slog.DiscardHandler), reader.set)
	return reader
}

// A topic is created, deleted and recreated, while some brokers return stale
// metadata.
func TestStaticFollowsATopic(t *testing.T) {
	seen := func(partitions int32, id byte) []topics.Topic {
		return []topics.Topic{topics.Is("orders", partitions, id)}
	}
	one := seen(3, 1)
	fewer := seen(2, 1)
	two := seen(2, 2)
	r := newReader(t, true, ranges.Range{Topic: "orders"})
	for i, step := range []struct {
		what     string
		sees     []topics.Topic
		unsure   bool
		parts    int
		restarts bool
	}{
		{"missing", nil, true, 0, false},
		{"there", one, false, 3, false},
		{"a broker that is behind", fewer, true, 3, false},
		{"again", fewer, true, 3, false},
		{"and again", fewer, true, 3, false},
		{"a broker that does not know it", nil, true, 3, false},
		{"there", one, false, 3, false},
		{"a broker that does not know it", nil, true, 3, false},
		{"recreated", two, false, 2, true},
		{"a broker that does not know it", nil, true, 2, false},
		{"there", two, false, 2, false},
		{"missing", nil, true, 2, false},
		{"deleted", nil, true, 2, true},
		{"back with the same id", two, false, 2, false},
		{"recreated again", seen(1, 3), false, 1, true},
	} {
		before := r.restarts
		unsure := r.Apply(step.sees...)
		if parts := len(r.set.All()); unsure != step.unsure || parts != step.parts {
			t.Errorf("step %d, %s: unsure %v, %d partitions", i, step.what, unsure, parts)
		}
		if restarts := r.restarts > before; restarts != step.restarts {
			t.Errorf("step %d, %s: reading starts over: %v", i, step.what, restarts)
		}
	}
}

// A reader does not fail if stale metadata omits one of its partitions.
func TestStaticIgnoresAStaleBroker(t *testing.T) {
	r := newReader(t, false, ranges.Range{Topic: "orders", Partitions: []int32{0, 2}})
	r.Apply(topics.Is("orders", 3, 1))
	for range 3 {
		if unsure := r.Apply(topics.Is("orders", 2, 1)); !unsure {
			t.Error("the watcher believes it")
		}
	}
}
