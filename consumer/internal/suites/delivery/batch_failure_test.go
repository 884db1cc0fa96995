package delivery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// A failingBatchHandler fails for each batch that contains a bad record.
type failingBatchHandler struct {
	bad         []int64
	namesRecord bool // its error names the first bad record

	calls     int
	processed []int64
	skipped   []int64
}

func (h *failingBatchHandler) isBad(offset int64) bool { return slices.Contains(h.bad, offset) }

func (h *failingBatchHandler) handle(_ context.Context, b *consumer.Batch) error {
	h.calls++
	slices.Reverse(b.Messages) // imitate a handler that reorders its batch

	for _, m := range slices.Backward(b.Messages) {
		if !h.isBad(m.Offset) {
			continue
		}
		if h.namesRecord {
			return fmt.Errorf("storing: %w", &consumer.RecordError{Offset: m.Offset, Err: errBadRecord})
		}
		return errBadRecord
	}

	for _, m := range slices.Backward(b.Messages) {
		h.processed = append(h.processed, m.Offset)
	}
	return nil
}

// read gives the handler a topic of 400 records, and returns the result of
// RunBatches.
func (h *failingBatchHandler) read(t *testing.T, policy consumer.FailurePolicy) error {
	t.Helper()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{400}})
	policy.Backoff = time.Microsecond
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cluster.Addrs(),
		Sarama:  embeddedtest.ConfigFor(cluster.Addrs()),
		Failure: policy,
		Logger:  slog.New(slog.DiscardHandler),
		Ranges:  []consumer.Range{{Topic: "orders", From: earliest, To: now}},
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if failed, ok := e.(consumer.HandlerFailed); ok && failed.Next == "skip" {
				h.skipped = append(h.skipped, failed.Err.Offset)
			}
		}),
	})
	if err != nil {
		t.Fatal(err)
	}

	return r.RunBatches(t.Context(), h.handle)
}

// The consumer splits a failed batch at the record that the error names, or
// else in halves.
func TestOnlyFailingRecordsOfABatchAreGivenUp(t *testing.T) {
	var all []int64
	for offset := range int64(400) {
		all = append(all, offset)
	}
	tests := map[string]struct {
		bad         []int64
		namesRecord bool
		retries     int
		maxCalls    int
	}{
		"one":                        {bad: []int64{123}, maxCalls: 19},
		"one, with retries":          {bad: []int64{123}, retries: 3, maxCalls: 25},
		"first, last and neighbours": {bad: []int64{0, 200, 201, 399}, maxCalls: 60},
		"all":                        {bad: all, maxCalls: 799},
		"one, named":                 {bad: []int64{123}, namesRecord: true, maxCalls: 3},
		"two, named, with retries":   {bad: []int64{0, 7}, namesRecord: true, retries: 2, maxCalls: 10},
		"all, named":                 {bad: all, namesRecord: true, maxCalls: 400},
	}

	for name, test := range tests {
		for _, action := range []string{"skip", "dead letter"} {
			embeddedtest.RunVirtual(t, name+", "+action, func(t *testing.T) {
				h := &failingBatchHandler{bad: test.bad, namesRecord: test.namesRecord}
				policy := consumer.FailurePolicy{Retries: test.retries, Then: consumer.ThenSkip}
				var deadLetters []int64
				givenUp := &h.skipped
				if action == "dead letter" {
					givenUp = &deadLetters
					policy.Then = consumer.ThenStop
					policy.DeadLetter = func(_ context.Context, m *consumer.Message, err error) error {
						deadLetters = append(deadLetters, m.Offset)
						if !errors.Is(err, errBadRecord) {
							t.Errorf("DeadLetter got the error %v, want %v", err, errBadRecord)
						}
						return nil
					}
				}

				if err := h.read(t, policy); err != nil {
					t.Fatal(err)
				}

				if !slices.Equal(*givenUp, test.bad) {
					t.Errorf("offsets given up = %v, want %v", *givenUp, test.bad)
				}
				if want := slices.DeleteFunc(slices.Clone(all), h.isBad); !slices.Equal(h.processed, want) {
					t.Errorf("offsets processed = %v, want %v", h.processed, want)
				}
				if h.calls > test.maxCalls {
					t.Errorf("the handler was called %d times, want at most %d", h.calls, test.maxCalls)
				}
			})
		}
	}
}

func TestRunBatchesErrorNamesTheFailedOffsets(t *testing.T) {
	tests := map[string]struct {
		namesRecord bool
		want        string
	}{
		"RecordError": {namesRecord: true, want: "orders-0 at offset 123:"},
		"plain error": {want: "400 records of orders-0 from offset 0:"},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			h := &failingBatchHandler{bad: []int64{123}, namesRecord: test.namesRecord}

			err := h.read(t, consumer.FailurePolicy{})

			if !errorContains(err, test.want) {
				t.Errorf("RunBatches() = %v, want an error with %q", err, test.want)
			}
			if _, named := errors.AsType[*consumer.RecordError](err); named != test.namesRecord {
				t.Errorf("error %v wraps a RecordError: %t, want %t", err, named, test.namesRecord)
			}
			if h.calls != 1 {
				t.Errorf("the handler was called %d times, want 1", h.calls)
			}
		})
	}
}

// If DeadLetter fails for a record, neither that record nor later ones may be
// committed.
func TestSplitBatchStopsWhereDeadLetterFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{400}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure.DeadLetter = func(context.Context, *consumer.Message, error) error { return errors.New("full") }
		h := &failingBatchHandler{bad: []int64{123}}

		err := newMember(t, "a", cfg).RunBatches(t.Context(), h.handle)

		if failed, ok := errors.AsType[*consumer.HandlerError](err); !ok || failed.Offset != 123 {
			t.Errorf("RunBatches() = %v, want a HandlerError at offset 123", err)
		}
		if len(h.processed) != 123 {
			t.Errorf("%d records were processed, want 123", len(h.processed))
		}
		wantCommitted(t, cluster, 0, 123)
	})
}
