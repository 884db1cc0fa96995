package transact

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Output from before a revocation must not be committed after reassignment.
func TestTerms(t *testing.T) { embeddedtest.Virtual(t, testTerms) }

func testTerms(t *testing.T) {
	g := newGathered(&Config{Interval: time.Hour, Records: 10, Bytes: 1 << 20})
	at := strategy.TopicPartition{Topic: "t", Partition: 1}
	list := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{1}}}
	if _, err := g.admit(t.Context(), at); !errors.Is(err, errGone) {
		t.Errorf("a partition that is not here: %v", err)
	}
	g.enter(list)
	term, err := g.admit(t.Context(), at)
	if err != nil {
		t.Fatal(err)
	}
	p := &part{at: at, term: term, next: 5, records: 10}
	if err := g.add(p); err != nil {
		t.Fatal(err)
	}
	parts := g.next(t.Context()) // returns at once, because the buffer is full
	if len(parts) != 1 || len(g.committable(parts)) != 1 {
		t.Fatalf("%v are due", parts)
	}
	cut := false
	if !g.attempt(parts, func() { cut = true }) {
		t.Fatal("it may not be committed")
	}
	soon, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	failed, err := g.leave(soon, list, true)
	if !errors.Is(err, context.DeadlineExceeded) || !failed[at] || !cut {
		t.Errorf("leaving while it is in a transaction: %v, %v, cut off: %v", failed, err, cut)
	}
	g.enter(list)
	if n := len(g.committable(parts)); n != 0 {
		t.Error("what is of another time may be committed")
	}
	if err := g.add(p); !errors.Is(err, errGone) {
		t.Errorf("a handler that returns late: %v", err)
	}
	g.advance(nil)
	g.drop([]strategy.TopicPartition{at})
	failed, err = g.leave(t.Context(), list, true)
	if err != nil || !failed[at] {
		t.Errorf("leaving when something was dropped: %v, %v", failed, err)
	}
}
