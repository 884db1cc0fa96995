package transact

import (
	"errors"
	"syscall"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

func TestBudget(t *testing.T) {
	parts := make([]*part, 100)
	for i := range parts {
		parts[i] = &part{bytes: 1000}
	}
	b := newBudget(time.Second)
	take := func(want int) {
		t.Helper()
		if got := len(b.take(parts)); got != want {
			t.Fatalf("a transaction takes %d parts, want %d", got, want)
		}
	}
	b.failed(parts, 0, time.Millisecond, sarama.ErrUnknownTopicOrPartition)
	take(100)
	b.failed(parts, 40_000, 2*time.Second, sarama.ErrInvalidProducerEpoch)
	take(10)
	b.committed(parts[:10], time.Millisecond)
	take(12)
	b.failed(parts[:12], 0, 2*time.Second, sarama.ErrProducerFenced)
	take(1)
	b.failed(parts[:1], 0, 2*time.Second, sarama.ErrOutOfBrokers)
	if b.timeout != time.Second {
		t.Errorf("an outage raised the timeout to %v", b.timeout)
	}
	b.failed(parts[:1], 0, 2*time.Second, sarama.ErrProducerFenced)
	if b.timeout != 2*time.Second {
		t.Errorf("the timeout is %v after one part was too slow", b.timeout)
	}
	if !b.refuseTimeout() || b.timeout != time.Second || b.refuseTimeout() {
		t.Errorf("the timeout is %v after the brokers refused a longer one", b.timeout)
	}
}

func TestBudgetAfterSilence(t *testing.T) {
	unacknowledged := errors.Join(errConnTimedOut, syscall.ETIMEDOUT)
	for _, c := range []struct {
		bytes    int64
		err      error
		adjusted [2]bool // after the first and the second failure
	}{
		{1000, errConnTimedOut, [2]bool{false, false}},
		{1000, unacknowledged, [2]bool{false, false}},
		{1 << 20, errDialTimedOut, [2]bool{false, false}},
		{1 << 20, unacknowledged, [2]bool{false, true}},
		{1 << 20, errConnTimedOut, [2]bool{true, true}},
	} {
		parts := []*part{{bytes: c.bytes}}
		b := newBudget(time.Second)
		for range 2 {
			for i, want := range c.adjusted {
				if got := b.failed(parts, 0, time.Minute, c.err); got != want {
					t.Errorf("%d bytes, %q, failure %d: adjusted = %t, want %t", c.bytes, c.err, i+1, got, want)
				}
			}
			b.committed(parts, time.Millisecond)
		}
	}
}
