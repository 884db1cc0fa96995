package brokerfaults_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
)

// seekElsewhere calls Message.Seek on another goroutine, as timeout middleware
// does.
func seekElsewhere(m *consumer.Message, to callbacks.Start) error {
	result := make(chan error)
	go func() { result <- m.Seek(to) }()
	return <-result
}

// Record 3 seeks to 8 after two seconds, so no seek of record 5 may count.
func TestSeekOfASkippedRecordDoesNotCount(t *testing.T) {
	for name, fifth := range map[string]struct {
		after time.Duration
		to    callbacks.Start
	}{
		"postponed":        {time.Second, latest},
		"already applied":  {time.Second, offset(15)},
		"late":             {3 * time.Second, latest},
		"late, to pending": {3 * time.Second, offset(15)},
	} {
		forEach(t, []api{api(name + "/Consumer"), api(name + "/Message")}, func(t *testing.T, via api) {
			withOrders(t, 1, 20, func(w *world) {
				cfg := consumer.Config{Workers: 2, Parallel: consumer.Parallel{Unordered: true}}
				records := w.Log(at(0)).Records
				w.startWith(setup{config: cfg}, func(c *consumer.Consumer, m *consumer.Message) error {
					seek := func(after time.Duration, to callbacks.Start) error {
						time.Sleep(after)
						if via == api(name+"/Consumer") {
							return c.Seek(at(0), to)
						}
						return seekElsewhere(m, to)
					}
					switch m.Offset {
					case 3:
						return seek(2*time.Second, offset(8))
					case 5:
						return seek(fifth.after, fifth.to)
					case 8:
						time.Sleep(5 * time.Second)
					}
					w.handled.add(records[m.Offset])
					return nil
				})
				w.expectHandled(time.Minute, slices.Concat(records[:3], records[8:]))
				w.expectCommitted(at(0), 20)
			})
		})
	}
}

func TestOperatorsSeekCancelsAPostponedOne(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		var done callLog
		cfg := consumer.Config{Workers: 1, Failure: consumer.FailurePolicy{Retries: -1}}
		a := w.startWith(setup{config: cfg}, func(c *consumer.Consumer, m *consumer.Message) error {
			time.Sleep(time.Millisecond)
			switch m.Offset {
			case 0:
				return errSink
			case 1:
				return c.Seek(at(0), latest)
			}
			done.add(m)
			return nil
		})
		time.Sleep(20 * time.Second)
		w.must(a.consumer.Seek(at(0), offset(4)))
		done.expect(w, offsets(4, 10)...)
	})
}

func TestHandlersSecondSeekUndoesItsSkip(t *testing.T) {
	for _, to := range []int64{0, 2} {
		withOrders(t, 1, 10, func(w *world) {
			var done callLog
			var sought atomic.Bool
			w.startWith(setup{config: keyed(2, 1)}, func(c *consumer.Consumer, m *consumer.Message) error {
				time.Sleep(time.Millisecond)
				if !sought.Swap(true) {
					return errors.Join(c.Seek(at(0), offset(5)), c.Seek(at(0), offset(to)))
				}
				done.add(m)
				return nil
			})
			done.expect(w, offsets(to, 10)...)
		})
	}
}

func TestMessageSeekKeepsEarlierRecords(t *testing.T) {
	for name, fifth := range map[string]func(*consumer.Message) error{
		"handler":    func(m *consumer.Message) error { return seekElsewhere(m, offset(8)) },
		"DeadLetter": func(*consumer.Message) error { return consumer.Permanent(errPoison) },
		"deferred": func(m *consumer.Message) error {
			ack := m.Defer()
			time.AfterFunc(time.Second, func() { ack(m.Seek(offset(8))) })
			return nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 10, func(w *world) {
				var done callLog
				var first atomic.Pointer[consumer.Message]
				cfg := keyed(4, 2)
				cfg.Failure.Retries = -1
				cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, _ error) error {
					return seekElsewhere(m, offset(8))
				}
				w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
					first.CompareAndSwap(nil, m)
					time.Sleep(time.Millisecond)
					switch {
					case m.Offset == 0 && time.Since(w.began) < 10*time.Second:
						return errSink
					case m.Offset == 5:
						return fifth(m)
					}
					done.add(m)
					return nil
				}})
				done.expect(w, 0, 1, 2, 3, 4, 8, 9)
				w.expectWrapped(first.Load().Seek(latest), consumer.ErrSought)
			})
		})
	}
}

func TestMessageSeekInEachDelivery(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		forEach(t, []api{viaRun, viaBatch, viaPoll, "Workers"}, func(t *testing.T, via api) {
			withOrders(t, 1, 3, func(w *world) {
				var calls callLog
				var kept atomic.Pointer[consumer.Message]
				s := setup{api: via, handle: func(m *consumer.Message) {
					if calls.add(m) == 1 && m.Offset == 2 {
						kept.Store(m)
						w.must(seekElsewhere(m, offset(1)))
					}
				}}
				if via == "Workers" {
					s.config = keyed(2, 1)
				}
				s.config.GroupProtocol = protocol
				a := w.start(s)
				calls.expect(w, 0, 1, 1, 2, 2)
				w.expectWrapped(kept.Load().Seek(latest), consumer.ErrSought)
				w.must(a.consumer.Shutdown(w.t.Context()))
				w.expectWrapped(kept.Load().Seek(latest), consumer.ErrNotOwned)
			})
		})
	})
}

func TestReaderRefusesMessageSeek(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		s := setup{api: viaReader}
		s.handler = func(_ context.Context, m *consumer.Message) error { return m.Seek(latest) }
		s.config.Failure.Then = consumer.ThenSkip
		w.start(s).expectFailure("does not work with a Reader")
	})
}
