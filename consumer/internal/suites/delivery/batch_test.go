package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

var errBadRecord = errors.New("bad record")

// failingBatches handles the 400 records of a topic, of which some are bad.
type failingBatches struct {
	bad          func(offset int64) bool
	names        bool // the handler names the first bad record
	calls        int
	good, buried []int64
	skipped      []int64
}

func (f *failingBatches) handle(_ context.Context, b *consumer.Batch) error {
	f.calls++
	slices.Reverse(b.Messages) // imitate a handler that reorders its batch
	for _, m := range slices.Backward(b.Messages) {
		if f.bad(m.Offset) && f.names {
			return fmt.Errorf("storing: %w", &consumer.RecordError{Offset: m.Offset, Err: errBadRecord})
		} else if f.bad(m.Offset) {
			return errBadRecord
		}
	}
	for _, m := range slices.Backward(b.Messages) {
		f.good = append(f.good, m.Offset)
	}
	return nil
}

func (f *failingBatches) run(t *testing.T, policy consumer.FailurePolicy) error {
	t.Helper()
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{400}})
	policy.Backoff = time.Microsecond
	r, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cluster.Addrs(), Sarama: embeddedtest.ConfigFor(cluster.Addrs()),
		Failure: policy, Logger: config(nil, "").Logger,
		Ranges: []consumer.Range{{
			Topic: "orders", From: callbacks.Start{From: callbacks.FromEarliest}, To: consumer.End{To: consumer.ToNow},
		}},
		Observer: consumer.ObserverFunc(func(e consumer.Event) {
			if failed, ok := e.(consumer.HandlerFailed); ok && failed.Next == "skip" {
				f.skipped = append(f.skipped, failed.Err.Offset)
			}
		}),
	})
	if err != nil {
		t.Fatal(err)
	}
	return r.RunBatches(t.Context(), f.handle)
}

func TestOnlyFailingRecordsOfABatchAreGivenUp(t *testing.T) {
	var all []int64
	for offset := range int64(400) {
		all = append(all, offset)
	}
	for _, c := range []struct {
		name      string
		bad       []int64
		names     bool
		retries   int
		mostCalls int
	}{
		{"one", []int64{123}, false, 0, 19},
		{"one, with retries", []int64{123}, false, 3, 25},
		{"first, last and neighbours", []int64{0, 200, 201, 399}, false, 0, 60},
		{"all", all, false, 0, 799},
		{"one, named", []int64{123}, true, 0, 3},
		{"two, named, with retries", []int64{0, 7}, true, 2, 10},
		{"all, named", all, true, 0, 400},
	} {
		for _, how := range []string{"skip", "dead letter"} {
			embeddedtest.RunVirtual(t, c.name+", "+how, func(t *testing.T) {
				f := &failingBatches{bad: func(offset int64) bool { return slices.Contains(c.bad, offset) },
					names: c.names}
				policy, givenUp := consumer.FailurePolicy{Retries: c.retries, Then: consumer.ThenSkip}, &f.skipped
				if how == "dead letter" {
					policy.Then, givenUp = consumer.ThenStop, &f.buried
					policy.DeadLetter = func(_ context.Context, m *consumer.Message, err error) error {
						f.buried = append(f.buried, m.Offset)
						if !errors.Is(err, errBadRecord) {
							t.Errorf("dead letter with %v", err)
						}
						return nil
					}
				}
				if err := f.run(t, policy); err != nil {
					t.Fatal(err)
				}
				if !slices.Equal(*givenUp, c.bad) ||
					!slices.Equal(f.good, slices.DeleteFunc(slices.Clone(all), f.bad)) ||
					f.calls > c.mostCalls {
					t.Errorf("gave up %v and processed %d records in %d calls", *givenUp, len(f.good), f.calls)
				}
			})
		}
	}
}

func TestABatchThatStopsRunSaysWhere(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		for want, names := range map[string]bool{"orders-0 at offset 123:": true,
			"400 records of orders-0 from offset 0:": false} {
			f := &failingBatches{bad: func(offset int64) bool { return offset == 123 }, names: names}
			err := f.run(t, consumer.FailurePolicy{})
			if _, named := errors.AsType[*consumer.RecordError](err); named != names ||
				!strings.Contains(fmt.Sprint(err), want) ||
				f.calls != 1 {
				t.Errorf("%v after %d calls, want %q", err, f.calls, want)
			}
		}
	})
}

// If DeadLetter fails for a record, neither that record nor later ones may be
// committed.
func TestNarrowingStopsWhereTheDeadLetterFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{400}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Failure.DeadLetter = func(context.Context, *consumer.Message, error) error { return errors.New("full") }
		f := &failingBatches{bad: func(offset int64) bool { return offset == 123 }}
		err := newMember(t, "a", cfg).RunBatches(t.Context(), f.handle)
		if failed, ok := errors.AsType[*consumer.HandlerError](err); !ok || failed.Offset != 123 || len(f.good) != 123 {
			t.Errorf("%v after %d records", err, len(f.good))
		}
		if at := saramaHandlerStart(t, cluster, 0); at != 123 {
			t.Errorf("committed %d", at)
		}
	})
}
