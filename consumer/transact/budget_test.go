package transact

import (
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
	parts := []*part{{bytes: 1000}}
	b := newBudget(time.Second)
	fail := func(err error, want bool) {
		t.Helper()
		if got := b.failed(parts, 0, time.Minute, err); got != want {
			t.Errorf("after %q, limits adjusted = %t, want %t", err, got, want)
		}
	}
	fail(errConnTimedOut, false)
	fail(errDialTimedOut, false)
	b.committed(parts, time.Millisecond)
	fail(errConnTimedOut, false)
	fail(errConnTimedOut, true)
	if b.timeout != 2*time.Second {
		t.Errorf("the timeout is %v, want 2s", b.timeout)
	}
}
