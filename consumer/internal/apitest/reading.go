package apitest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// ReaderConfig returns a configuration with short intervals for tests.
func ReaderConfig(brokers []string, ranges ...consumer.Range) consumer.ReaderConfig {
	return consumer.ReaderConfig{
		Brokers: brokers, Ranges: ranges, CommitInterval: 50 * time.Millisecond, TopicInterval: 100 * time.Millisecond,
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), Sarama: embeddedtest.ConfigFor(brokers),
	}
}

// Reading is a Reader under test. It keeps a list of its hook calls, handled
// records and events.
type Reading struct {
	*consumer.Reader
	*membertest.Member
	records map[string][]int64 // topic-partition -> offsets, in the order of handling; guarded by Mu
}

// NewReading makes a reader whose hooks and events are noted.
func NewReading(t *testing.T, cfg consumer.ReaderConfig) *Reading {
	t.Helper()
	r := &Reading{Member: membertest.New(t, "reader"), records: map[string][]int64{}}

	note := func(what string) func(strategy.TopicPartition) {
		return func(p strategy.TopicPartition) {
			r.Mu.Lock()
			defer r.Mu.Unlock()
			r.Log = append(r.Log, fmt.Sprintf("%s %s-%d@%d", what, p.Topic, p.Partition,
				len(r.records[fmt.Sprintf("%s-%d", p.Topic, p.Partition)])))
		}
	}
	cfg.OnCaughtUp, cfg.OnDeleted = note("caught up"), note("deleted")
	cfg.Observer = r.Watch(consumer.Config{}).Observer

	var err error
	r.Reader, err = consumer.NewReader(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// Note notes a record as handled.
func (r *Reading) Note(m *consumer.Message) {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	key := fmt.Sprintf("%s-%d", m.Topic, m.Partition)
	r.records[key] = append(r.records[key], m.Offset)
}

// Read runs a reader until the test ends, and records the messages that h
// accepts. A nil handler accepts all.
func Read(t *testing.T, cfg consumer.ReaderConfig, h consumer.Handler) *Reading {
	t.Helper()
	r := NewReading(t, cfg)
	r.Start(func(ctx context.Context) error {
		return r.Run(ctx, func(ctx context.Context, m *consumer.Message) error {
			if h != nil {
				if err := h(ctx, m); err != nil {
					return err
				}
			}
			r.Note(m)
			return nil
		})
	})
	return r
}

// Completes waits for Run to return, and checks that all ranges were read to
// their ends.
func (r *Reading) Completes() {
	r.T.Helper()
	if err := r.Result(); err != nil {
		r.T.Fatalf("Run() = %v, want nil", err)
	}
	for _, p := range r.Progress() {
		if left, known := p.Left(); !p.Done || left != 0 || !known {
			r.T.Errorf("Progress() has %+v, want it done, with nothing left", p)
		}
	}
}

// Of returns the handled offsets of a partition, such as "orders-0".
func (r *Reading) Of(partition string) []int64 {
	r.Mu.Lock()
	defer r.Mu.Unlock()
	return slices.Clone(r.records[partition])
}

// Wants checks that a partition's handled offsets are [first, last).
func (r *Reading) Wants(partition string, first, last int64) {
	r.T.Helper()
	want := []int64{}
	for o := first; o < last; o++ {
		want = append(want, o)
	}

	if got := r.Of(partition); !slices.Equal(got, want) {
		if len(got) > 20 {
			got = append(got[:10], got[len(got)-10:]...)
		}
		r.T.Errorf("of %s it has handled %v, wanted %d to %d", partition, got, first, last)
	}
}

// Awaits waits until a condition is true.
func (r *Reading) Awaits(what string, is func() bool) {
	r.T.Helper()
	embeddedtest.Eventually(r.T, what, is)
}
