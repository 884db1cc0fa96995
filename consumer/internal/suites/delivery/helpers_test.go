package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

var (
	earliest = apitest.Earliest
	latest   = callbacks.Start{From: callbacks.FromLatest}
	now      = apitest.Now
)

// acceptAll is a handler that does nothing.
func acceptAll(context.Context, *consumer.Message) error { return nil }

var errBadRecord = errors.New("bad record")

// failAt returns a handler that fails for one offset, with errBadRecord.
func failAt(offset int64) consumer.Handler {
	return func(_ context.Context, m *consumer.Message) error {
		if m.Offset == offset {
			return errBadRecord
		}
		return nil
	}
}

func errorContains(err error, text string) bool {
	return err != nil && strings.Contains(err.Error(), text)
}

// countPrefix counts the lines of a member's log that begin with prefix.
func countPrefix(log []string, prefix string) (n int) {
	for _, line := range log {
		if strings.HasPrefix(line, prefix) {
			n++
		}
	}
	return n
}

// waitEvent waits until a member has emitted an event of type E.
func waitEvent[E consumer.Event](m *member) {
	m.T.Helper()
	var event E
	m.Sees(fmt.Sprintf("an event %T", event), func(e consumer.Event) bool {
		_, ok := e.(E)
		return ok
	})
}

// hasEvent reports whether a reader has emitted an event of type E that
// matches.
func hasEvent[E consumer.Event](r *apitest.Reading, matches func(E) bool) bool {
	return slices.ContainsFunc(membertest.EventsOf[E](r.Member), matches)
}

// waitCommitted waits until a member has committed an offset for orders-0.
func waitCommitted(m *member, offset int64) {
	m.T.Helper()
	m.Polls(fmt.Sprint("the commit of offset ", offset), func() bool {
		return m.Stats().Partitions[0].Committed == offset
	})
}

// waitPosition waits until a member's position in orders-0 is an offset.
func waitPosition(m *member, offset int64) {
	m.T.Helper()
	m.Polls(fmt.Sprint("position ", offset), func() bool {
		position, err := m.Position(at(0))
		return err == nil && position == offset
	})
}

// wantPosition checks a member's position in orders-0.
func wantPosition(m *member, want int64) {
	m.T.Helper()
	if got, err := m.Position(at(0)); got != want || err != nil {
		m.T.Errorf("Position(orders-0) = %d, %v, want %d, nil", got, err, want)
	}
}

// wantNotOwned checks the error of a call for a partition of orders that the
// member does not own.
func wantNotOwned(t *testing.T, call string, err error) {
	t.Helper()
	failed, ok := errors.AsType[*callbacks.PartitionError](err)
	if !ok || failed.Partition.Topic != "orders" || !errors.Is(err, consumer.ErrNotOwned) {
		t.Errorf("%s() = %v, want a PartitionError for orders with ErrNotOwned", call, err)
	}
}

// noOffset stands for a partition without a committed offset.
const noOffset = -1

// wantCommitted checks the committed offset that the next member of group g
// finds for a partition of orders.
func wantCommitted(t *testing.T, cluster *embedded.Cluster, partition int32, want int64) {
	t.Helper()
	found := make(chan int64, 1)
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Commits = consumer.CommitManual
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if committed, ok := a.Committed[at(partition)]; ok {
			found <- committed.Offset
		} else {
			found <- noOffset
		}
		return nil
	}}

	next := start(t, "next", cfg, nil)
	got := <-found
	next.Closes()

	if got != want {
		t.Errorf("committed offset of orders-%d = %d, want %d", partition, got, want)
	}
}

// wantAllCommitted checks that the next member of group g gets no old record of
// orders-0.
func wantAllCommitted(t *testing.T, cluster *embedded.Cluster) {
	t.Helper()
	embeddedtest.Produce(t, cluster, "orders", 0, 1)

	next := start(t, "next", config(cluster.Addrs(), "g", "orders"), nil)
	next.WaitRecords(1)

	want := fmt.Sprintf("orders-0@%d", next.Stats().Partitions[0].End-1)
	if got := next.Handled()[0]; got != want {
		t.Errorf("the next member's first record = %s, want %s", got, want)
	}
}

// commitExistingRecords lets an earlier member of group g handle and commit all
// records of orders.
func commitExistingRecords(t *testing.T, cluster *embedded.Cluster, records int) {
	t.Helper()
	earlier := start(t, "before", config(cluster.Addrs(), "g", "orders"), nil)
	earlier.WaitRecords(records)
	earlier.Closes()
}

// newPrefetchedMember returns a polling member that has prefetched all records,
// so that its polls do not depend on timing.
func newPrefetchedMember(t *testing.T, cfg consumer.Config, records int64) *member {
	t.Helper()
	var m *member
	var assigned []strategy.TopicPartition
	cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		assigned = slices.Collect(callbacks.Each(a.Added))
		return m.Pause(assigned...)
	}}
	m = newMember(t, "a", cfg)
	t.Cleanup(func() {
		m.GiveBack() // otherwise Close waits for the held records
		_ = m.Close()
	})

	// The first Poll starts the member. Paused partitions are still prefetched.
	if _, err := m.Poll(apitest.Cancelled(), 1); !errors.Is(err, context.Canceled) {
		t.Fatalf("first Poll() = %v, want context.Canceled", err)
	}
	m.Polls("the prefetch of all records", func() bool {
		total := int64(0)
		for _, s := range m.Stats().Partitions {
			total += s.End
			if s.Buffered == 0 && s.End > 0 || s.End < 0 {
				return false
			}
		}
		return total == records
	})
	if batches, err := m.Poll(apitest.Cancelled(), 100); err == nil || len(batches) > 0 {
		t.Fatalf("Poll() while paused = %d batches, %v, want none and an error", len(batches), err)
	}

	if err := m.Resume(assigned...); err != nil {
		t.Fatal(err)
	}
	synctest.Wait() // until each partition has offered its records to Poll
	return m
}
