package brokerfaults_test

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

func TestTransactStartsWithoutItsCoordinator(t *testing.T) {
	withOrders(t, 1, 5, func(w *world) {
		w.Isolate(0, true)
		w.start(setup{api: viaTransact})
		time.Sleep(2 * time.Minute)
		w.Isolate(0, false)
		w.expectCommitted(at(0), 5)
	})
}

func TestTransactStaysOnItsCluster(t *testing.T) {
	withOrders(t, 2, 5, func(w *world) {
		w.stranger()
		w.startAndWait(setup{api: viaTransact})
		w.Misroute(true, w.Addr(0))
		w.Produce(at(1), 5)
		time.Sleep(8 * time.Second)
		w.Misroute(false, w.Addr(0))
		w.expectCommitted(at(1), 10)
	})
}

// While a transaction is retried, the application seeks back, and gets the
// records that a truncation has put in place of the transaction's input.
func TestRetriedTransactionHidesNoTruncation(t *testing.T) {
	t.Run("back", func(t *testing.T) { testRetriedTransaction(t, 50, 50) })
	t.Run("forward again", func(t *testing.T) { testRetriedTransaction(t, 120, 110) })
}

func testRetriedTransaction(t *testing.T, lastSeek, want int64) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			var failing atomic.Bool
			s := setup{api: viaTransact, config: consumer.Config{GroupProtocol: protocol}}
			s.config.Failure.Retries = -1
			s.handle = func(*consumer.Message) {
				if failing.Load() {
					panic(errSink)
				}
			}
			a := readHundred(w, s)
			w.RefuseCommits(kerr.IllegalGeneration.Code)
			w.expectHandled(10*time.Second, w.Produce(at(0), 10))
			failing.Store(true)
			w.must(a.consumer.Pause(at(0)))
			w.must(a.consumer.Seek(at(0), offset(50)))
			ids := w.ElectUnclean(at(0), 1, 60, 70)
			w.must(a.consumer.Resume(at(0)))
			time.Sleep(5 * time.Second)
			w.must(a.consumer.Seek(at(0), offset(lastSeek)))
			time.Sleep(time.Second)
			w.RefuseCommits(0)
			w.expectCommitted(at(0), want)
			a.crash()

			failing.Store(false)
			w.start(s)
			w.expectHandled(2*time.Minute, ids)
		})
	})
}

// failFrom returns a transactional application that fails every record from an
// offset on, and retries it for ever.
func failFrom(protocol consumer.GroupProtocol, bad int64) setup {
	s := setup{api: viaTransact, config: consumer.Config{GroupProtocol: protocol}}
	s.config.Failure.Retries = -1
	s.config.Batch.MaxRecords = 1
	s.handler = func(_ context.Context, m *consumer.Message) error {
		if m.Offset >= bad {
			return errSink
		}
		return nil
	}
	return s
}

func TestTransactKeepsASeek(t *testing.T) {
	for _, to := range []callbacks.Start{offset(10), latest} {
		for _, pause := range []time.Duration{time.Millisecond, time.Minute} {
			t.Run(fmt.Sprint(to.From, "/", pause), func(t *testing.T) {
				forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
					withOrders(t, 1, 10, func(w *world) {
						a := w.startAndWait(failFrom(protocol, 9))
						w.expectCommitted(at(0), 9)
						w.must(a.consumer.Seek(at(0), to))
						time.Sleep(pause)
						a.Finish(a.stop)
						w.expectCommitted(at(0), 10)
					})
				})
			})
		}
	}
}

func TestSeekUndoesNoLaterTransaction(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		a := w.startAndWait(failFrom(consumer.GroupProtocolClassic, 9))
		w.must(a.consumer.Seek(at(0), offset(2)))
		time.Sleep(time.Minute)
		a.Finish(a.stop)
		w.expectCommitted(at(0), 9)
	})
}

func TestTransactOutlastsALostSeek(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		var log logText
		s := failFrom(consumer.GroupProtocolClassic, 9)
		s.config.Logger = log.logger()
		a := w.startAndWait(s)
		w.must(a.consumer.Seek(at(0), offset(10)))
		time.Sleep(time.Second)
		w.RefuseCommits(kerr.TopicAuthorizationFailed.Code)
		a.Finish(a.stop)
		if log.count("renewing committed offsets failed") != 1 {
			t.Errorf("want one warning:\n%s", &log.text)
		}
	})
}

// The handler seeks past its batch, whose results are then discarded.
func TestTransactForgetsTheSeekOfAFailedBatch(t *testing.T) {
	for name, end := range map[string]func(context.Context) error{
		"error":     func(context.Context) error { return errSink },
		"cancelled": func(ctx context.Context) error { <-ctx.Done(); return nil },
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 10, func(w *world) {
				s := setup{api: viaTransact}
				s.handler = func(ctx context.Context, m *consumer.Message) error {
					if m.Offset < 9 {
						return nil
					}
					w.must(m.Seek(offset(10)))
					return end(ctx)
				}
				a := w.startAndWait(s)
				a.Cancel()
				<-a.Done
				w.expectCommitted(at(0), -1)
			})
		})
	}
}

func TestTransactForgetsASeekOutOfRange(t *testing.T) {
	for _, paused := range [][]strategy.TopicPartition{nil, {at(0)}} {
		withOrders(t, 1, 10, func(w *world) {
			a := w.startAndWait(setup{api: viaTransact, config: consumer.Config{OutOfRange: consumer.OutOfRangeFail}})
			w.must(a.consumer.Pause(paused...))
			w.must(a.consumer.Seek(at(0), offset(1000)))
			time.Sleep(5 * time.Second)
			a.Cancel()
			<-a.Done
			w.expectCommitted(at(0), 10)
		})
	}
}

// Sarama's AddMessageToTxn commits leader epoch 0 for any record.
func TestTransactKeepsAnOffsetWithAFalseEpoch(t *testing.T) {
	for elections := range 2 {
		t.Run(strconv.Itoa(elections), func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				withOrders(t, 1, 5, func(w *world) {
					for range elections {
						w.Elect(at(0), 1)
					}
					old := w.Produce(at(0), 45)
					w.SetCommittedEpoch(group, at(0), sim.Offset{Offset: 50}, "")
					for range 2 { // the first one's renewal must not make the commit its own
						w.startAndWait(setup{api: viaTransact, config: consumer.Config{GroupProtocol: protocol}}).stop()
					}
					w.expectSkipped(old)
				})
			})
		})
	}
}

func TestTransactChecksItsOwnEpochOfZero(t *testing.T) {
	for name, cfg := range map[string]consumer.Config{
		"batch":        {},
		"stored start": {Start: latest},
		"set start":    {Callbacks: setStart(orders, latest)},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 100, func(w *world) {
				s := setup{api: viaTransact, config: cfg}
				w.startAndWait(s).stop()
				w.startAndWait(s).stop() // this one only renews
				if got := w.Committed(group, at(0)); got != (sim.Offset{Offset: 100}) {
					w.t.Fatalf("the commit is %+v, want offset 100 with epoch 0", got)
				}
				ids := w.ElectUnclean(at(0), 1, 60, 70)
				w.start(s)
				w.expectHandled(10*time.Second, ids)
			})
		})
	}
}

func TestTransactRenewsNoOffsetPastASeek(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		a := w.startAndWait(setup{api: viaTransact, maxWait: 10 * time.Second})
		w.must(a.consumer.Pause(at(0)))
		w.must(a.consumer.Seek(at(0), offset(2)))
		time.Sleep(time.Hour)
		w.expectCommitted(at(0), 2)
	})
}

// The handler finishes half of its batch, and seeks by time while that cannot be
// looked up.
func TestTransactAwaitsTheOffsetOfASeek(t *testing.T) {
	for name, stops := range map[string]bool{"the broker recovers": false, "the member stops": true} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 1, 5, func(w *world) {
				time.Sleep(time.Second)
				rest := callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now()}
				w.Produce(at(0), 5)
				s := setup{api: viaTransact}
				s.handle = func(m *consumer.Message) {
					if m.Offset == 5 {
						w.Ignore(kmsg.ListOffsets)
						w.must(m.Seek(rest))
					}
				}
				a := w.startAndWait(s)
				w.must(a.consumer.Pause(at(0)))
				time.Sleep(time.Minute)
				if stops {
					a.consumer.Stop()
					<-a.Done
				}
				w.expectCommitted(at(0), -1)
				if !stops {
					w.Ignore()
					time.Sleep(time.Minute)
					w.expectCommitted(at(0), 5)
				}
			})
		})
	}
}

func TestTransactAwaitsNoSeekPastItsRecords(t *testing.T) {
	withOrders(t, 1, 10, func(w *world) {
		a := w.startAndWait(setup{api: viaTransact, handle: func(m *consumer.Message) {
			if m.Offset == 9 {
				w.Ignore(kmsg.ListOffsets)
				w.must(m.Seek(callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now()}))
			}
		}})
		w.expectCommitted(at(0), 10)
		a.stop()
	})
}

func TestTransactCommitsNoSeekBelowTheLog(t *testing.T) {
	for _, policy := range []consumer.OutOfRange{consumer.OutOfRangeFail, consumer.OutOfRangeLatest} {
		withOrders(t, 1, 20, func(w *world) {
			w.Produce(at(0), 10)
			w.DeleteRecords(at(0), 20)
			s := setup{api: viaTransact, config: consumer.Config{OutOfRange: policy}}
			s.handle = func(m *consumer.Message) {
				if m.Offset == 29 {
					w.must(m.Seek(offset(0)))
				}
			}
			w.start(s)
			w.expectCommitted(at(0), 20)
		})
	}
}
