package brokerfaults_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// startWith starts a member whose handler can call the consumer.
func (w *world) startWith(s setup, handle func(*consumer.Consumer, *consumer.Message) error) *app {
	var client atomic.Pointer[consumer.Consumer]
	s.handler = func(_ context.Context, m *consumer.Message) error { return handle(client.Load(), m) }
	s.built = client.Store
	return w.start(s)
}

// The record at offset 0 fails for a while, and blocks offsets 2 and 4, which
// have the same key. Meanwhile the handler for offset 5 calls Seek.
func TestHandlersSeekKeepsEarlierRecords(t *testing.T) {
	for name, test := range map[string]struct {
		to   callbacks.Start
		want []int64 // offsets that must be handled in addition to 0 to 4
	}{
		"itself":       {offset(5), offsets(5, 10)},
		"past itself":  {offset(6), offsets(6, 10)},
		"past pending": {offset(8), offsets(8, 10)},
		"past all":     {offset(10), nil},
		"latest":       {latest, nil},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 10, func(w *world) {
				var done callLog
				var sought atomic.Bool
				cfg := keyed(4, 2)
				cfg.Failure.Retries = -1
				w.startWith(setup{config: cfg}, func(c *consumer.Consumer, m *consumer.Message) error {
					time.Sleep(time.Millisecond)
					switch {
					case m.Offset == 0 && time.Since(w.began) < 10*time.Second:
						if w.Committed(group, at(0)).Offset > 0 {
							t.Error("an offset past an unfinished record was committed")
						}
						return errSink
					case m.Offset == 5 && !sought.Swap(true):
						return errors.Join(c.Seek(at(0), test.to), errSink)
					}
					done.add(m)
					return nil
				})
				done.expect(w, append(offsets(0, 5), test.want...)...)
				w.expectCommitted(at(0), 10)
			})
		})
	}
}

func TestHandlersSeekBackKeepsEarlierRecords(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var done callLog
		var sought atomic.Bool
		w.startWith(setup{config: keyed(4, 2)}, func(c *consumer.Consumer, m *consumer.Message) error {
			if m.Offset == 0 {
				time.Sleep(5 * time.Second)
			} else if m.Offset == 5 && !sought.Swap(true) {
				return c.Seek(at(0), offset(3))
			}
			done.add(m)
			return nil
		})
		done.expect(w, 0, 1, 2, 3, 3, 4, 4, 5)
	})
}

func TestSeekPastOneRecordRepeatsNothing(t *testing.T) {
	const records, bad = 2000, 5
	for _, fault := range []string{"fails", "loses its acknowledgement", "hangs"} {
		t.Run(fault, func(t *testing.T) {
			withOrders(t, 1, records, func(w *world) {
				cfg := keyed(8, 100)
				cfg.Failure.Retries = -1
				a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
					switch {
					case m.Offset != bad:
						w.handled.add(w.Log(at(0)).Records[m.Offset])
					case fault == "fails":
						return errSink
					case fault == "hangs":
						time.Sleep(40 * time.Second)
					default:
						m.Defer()
					}
					return nil
				}})
				time.Sleep(20 * time.Second)
				w.must(a.consumer.Seek(at(0), offset(bad+1)))
				w.expectHandled(30*time.Second, w.Log(at(0)).Records[bad+1:])
				w.expectCommitted(at(0), records)
				w.expectNoRepeats()
				w.must(a.consumer.Ready())
			})
		})
	}
}

func TestSeekDoesNotWaitForALostAcknowledgementForEver(t *testing.T) {
	withOrders(t, 1, 2, func(w *world) {
		var calls callLog
		a, _ := w.deferring(keyed(2, 2), &calls)
		calls.expect(w, 0, 1)
		w.must(a.consumer.Seek(at(0), callbacks.Start{From: callbacks.FromEarliest}))
		calls.expect(w, 0, 1)
		w.must(a.consumer.Seek(at(0), latest))
		w.expectCommitted(at(0), 2)
	})
}

func TestCommitStopsAtAnEarlierUnfinishedRecord(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		past := map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 6}}
		cfg := keyed(4, 2)
		cfg.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return r.Commit(ctx, past)
		}}
		var done callLog
		a := w.failingAt(2, cfg, &done)
		done.expect(w, 0, 1, 3, 5)
		w.must(a.consumer.Commit(w.t.Context(), past))
		w.expectCommitted(at(0), 2)
		a.stop()
		w.start(setup{config: cfg, handle: done.handle})
		done.expect(w, 2, 4)
	})
}

func TestAutomaticCommitFollowsAManualOneAfterASeek(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		a := w.start(setup{})
		w.expectCommitted(at(0), 6)
		w.must(a.consumer.Seek(at(0), offset(2)))
		w.must(a.consumer.Commit(w.t.Context(), map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: 2}}))
		w.expectCommitted(at(0), 6)
	})
}

func TestSeekToAWaitingRecordKeepsEarlierOnes(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var done callLog
		a := w.start(setup{config: keyed(4, 6), handler: func(_ context.Context, m *consumer.Message) error {
			if m.Attempt() == 1 && (m.Offset == 1 || m.Offset == 4) {
				return consumer.NotBefore(time.Now().Add(time.Duration(m.Offset) * time.Minute))
			}
			done.add(m)
			return nil
		}})
		done.expect(w, 0, 2, 3, 5)
		w.must(a.consumer.Seek(at(0), offset(4)))
		done.expect(w, 4)
		done.expect(w, 1)
	})
}

func TestSeekPastAFailingRecordBesideASlowOne(t *testing.T) {
	withOrders(t, 1, 3, func(w *world) {
		cfg := keyed(4, 3)
		cfg.Failure.Retries = -1
		var done callLog
		a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 0 {
				return errSink
			}
			time.Sleep(20 * time.Second)
			done.add(m)
			return nil
		}})
		time.Sleep(10 * time.Second)
		w.must(a.consumer.Seek(at(0), offset(1)))
		done.expect(w, 1, 2)
		w.expectCommitted(at(0), 3)
	})
}

func TestFailureAfterAHandlersSeekIsReported(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		w.startWith(setup{config: keyed(2, 2)}, func(c *consumer.Consumer, m *consumer.Message) error {
			c.Seek(at(0), offset(0))
			if m.Attempt() == 1 {
				return callbacks.ErrRepositioned
			}
			panic(errSink)
		}).expectFailure(errSink.Error())
	})
}

func TestSeekPastAFailingRecordThatDelaysAHandlersSeek(t *testing.T) {
	withOrders(t, 1, 3, func(w *world) {
		cfg := keyed(4, 3)
		cfg.Failure.Retries = -1
		var sought atomic.Bool
		a := w.startWith(setup{config: cfg}, func(c *consumer.Consumer, m *consumer.Message) error {
			if m.Offset == 0 {
				return errSink
			} else if m.Offset == 1 && !sought.Swap(true) {
				return c.Seek(at(0), offset(100))
			}
			return nil
		})
		time.Sleep(10 * time.Second)
		w.Produce(at(0), 100)
		w.must(a.consumer.Seek(at(0), offset(1)))
		w.expectCommitted(at(0), 103)
	})
}
