package saramagroup_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/IBM/sarama"
)

type message = *sarama.ConsumerMessage

func panicAt7(m message) {
	if m.Offset == 7 {
		panic(errBroken)
	}
}

func markDeferred(s session, m message) {
	defer s.MarkMessage(m, "")
	panicAt7(m)
}

// expectPanic runs a session in which the handler panics.
func (r *simulation) expectPanic(g sarama.ConsumerGroup, h *handler) {
	r.Helper()
	err := g.Consume(r.Context(), []string{r.name}, h)
	if !errors.Is(err, errBroken) {
		r.Errorf("Consume = %v, want the panic", err)
	}
	if !strings.Contains(r.log.String(), "panic_test.go") {
		r.Errorf("log = %q, want the panic's stack", r.log.String())
	}
}

// nextOffset runs a session, and returns the first offset of partition 0.
func (r *simulation) nextOffset(g sarama.ConsumerGroup) (offset int64) {
	r.consume(r.Context(), g, &handler{consume: func(_ session, c claim) error {
		if c.Partition() != 0 {
			return drain(c)
		}
		offset = (<-c.Messages()).Offset
		return nil
	}})
	return offset
}

func TestTheRecordThatPanickedComesAgain(t *testing.T) {
	for name, test := range map[string]struct {
		size    int
		process func(session, []message)
		want    int64
	}{
		"a mark afterwards": {1, func(s session, batch []message) {
			panicAt7(batch[0])
			s.MarkMessage(batch[0], "")
		}, 7},
		"a deferred mark": {1, func(s session, batch []message) { markDeferred(s, batch[0]) }, 7},
		"a deferred loop over a batch": {5, func(s session, batch []message) {
			defer func() {
				for _, m := range batch {
					s.MarkMessage(m, "")
				}
			}()
			for _, m := range batch {
				panicAt7(m)
			}
		}, 5},
		"a deferred mark for each record of a batch": {5, func(s session, batch []message) {
			for _, m := range batch {
				markDeferred(s, m)
			}
		}, 5},
	} {
		t.Run(name, func(t *testing.T) {
			inEveryMode(t, 1, func(r *simulation) {
				r.produce(0, 20)
				g := r.group("a")
				r.expectPanic(g, &handler{consume: func(s session, c claim) error {
					time.Sleep(time.Second) // the buffer fills
					for {
						var batch []message
						for range test.size {
							batch = append(batch, <-c.Messages())
						}
						test.process(s, batch)
					}
				}})
				r.equal("commit", r.committed(), test.want)
				r.equal("next offset", r.nextOffset(g), test.want)
			})
		})
	}
}

// The lock is a channel, because waiting for a mutex would stop virtual time.
func TestAPanicUnderALock(t *testing.T) {
	for _, waiter := range []string{"claim", "Cleanup"} {
		t.Run(waiter, func(t *testing.T) {
			inEveryMode(t, 2, func(r *simulation) {
				r.produce(0, 10)
				lock := make(chan struct{}, 1)
				r.Cleanup(func() { <-lock })
				awaitLock := func(s session) error {
					<-s.Context().Done()
					lock <- struct{}{}
					return nil
				}
				var locked time.Time
				h := &handler{consume: func(s session, c claim) error {
					switch {
					case c.Partition() == 0:
						lock <- struct{}{}
						locked = time.Now()
						for m := range c.Messages() {
							markDeferred(s, m)
						}
					case waiter == "claim":
						return awaitLock(s)
					}
					return drain(c)
				}}
				if waiter == "Cleanup" {
					h.cleanup = awaitLock
				}
				g := r.group("a")
				r.expectPanic(g, h)
				took := time.Since(locked)
				if took > 1100*time.Millisecond {
					r.Errorf("time from the panic until Consume returned = %v, want at most 1.1s", took)
				}
				next := r.nextOffset(g)
				if next > 7 {
					r.Errorf("start of the next session = %d, want at most 7, the record that panicked", next)
				}
				r.within(time.Second, "Close", func() { _ = g.Close() })
			})
		})
	}
}

func TestAPanicInSetupOrCleanup(t *testing.T) {
	for call, want := range map[string]int64{"Setup": 0, "Cleanup": 1} {
		t.Run(call, func(t *testing.T) {
			inEveryMode(t, 1, func(r *simulation) {
				r.produce(0, 10)
				markAndPanic := func(s session) error {
					defer s.MarkOffset(r.name, 0, 9, "")
					panic(errBroken)
				}
				h := &handler{}
				h.consume = takeTwo(h)
				if call == "Setup" {
					h.setup = markAndPanic
				} else {
					h.cleanup = markAndPanic
				}
				g := r.group("a")
				r.expectPanic(g, h)
				r.equal("next offset", r.nextOffset(g), want)
			})
		})
	}
}
