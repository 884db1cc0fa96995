package brokerfaults_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

var errSink = errors.New("the sink is down")

// withOrders runs a test on a topic with n records in each partition.
func withOrders(t *testing.T, partitions, n int, test func(w *world)) {
	t.Helper()
	simulate(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, partitions)
		w.produceAll(partitions, n)
		test(w)
	})
}

// keyed returns a configuration with workers, in which a record's key is its
// offset modulo the number of keys.
func keyed(workers int, keys int64) consumer.Config {
	key := func(m *consumer.Message) []byte { return fmt.Append(nil, m.Offset%keys) }
	return consumer.Config{Workers: workers, Parallel: consumer.Parallel{Key: key}}
}

// A callLog records the offsets with which a handler was called.
type callLog struct {
	mu      sync.Mutex
	offsets []int64
}

// add records a handler call, and returns the number of calls so far with the
// same offset.
func (l *callLog) add(m *consumer.Message) (attempt int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offsets = append(l.offsets, m.Offset)
	for _, offset := range l.offsets {
		if offset == m.Offset {
			attempt++
		}
	}
	return attempt
}

func (l *callLog) handle(m *consumer.Message) { l.add(m) }

// expect waits for handler calls with exactly these offsets, in any order. It
// then checks that no more calls follow, and clears the recorded calls.
func (l *callLog) expect(w *world, want ...int64) {
	w.t.Helper()
	check := func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if got := slices.Sorted(slices.Values(l.offsets)); !slices.Equal(got, want) {
			return fmt.Errorf("the handler got offsets %v, want %v", got, want)
		}
		return nil
	}
	w.within(time.Minute, check)
	time.Sleep(2 * time.Second)
	w.within(0, check)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.offsets = nil
}

func offsets(from, to int64) (list []int64) {
	for ; from < to; from++ {
		list = append(list, from)
	}
	return list
}

func (a *app) expectPending(pending int, position int64) {
	a.world.t.Helper()
	if s := a.consumer.Stats().Partitions[0]; s.Pending != pending || s.Position != position {
		a.world.t.Errorf("%d records are pending at position %d, want %d at %d",
			s.Pending, s.Position, pending, position)
	}
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func TestWorkersRunAsManyCallsAsTheOrderAllows(t *testing.T) {
	for name, test := range map[string]struct {
		config consumer.Config
		want   int
	}{
		"many keys":   {keyed(8, 50), 8},
		"three keys":  {keyed(8, 3), 6},
		"nil keys":    {consumer.Config{Workers: 8}, 8},
		"one worker":  {keyed(1, 50), 1},
		"few pending": {consumer.Config{Workers: 8, Parallel: consumer.Parallel{MaxPending: 2}}, 4},
	} {
		t.Run(name, func(t *testing.T) {
			withOrders(t, 2, 100, func(w *world) {
				var mu sync.Mutex
				var running, most int
				next := map[string]int64{}
				w.start(setup{config: test.config, handle: func(m *consumer.Message) {
					mu.Lock()
					running++
					most = max(most, running)
					mu.Unlock()
					time.Sleep(time.Duration(1+m.Offset%7) * 10 * time.Millisecond)
					mu.Lock()
					defer mu.Unlock()
					running--
					if keyOf := test.config.Parallel.Key; keyOf != nil {
						key := fmt.Sprintf("%d %s", m.Partition, keyOf(m))
						if m.Offset < next[key] {
							t.Errorf("offset %d finished after %d of the same key", m.Offset, next[key]-1)
						}
						next[key] = m.Offset + 1
					}
				}})
				w.expectHandled(time.Minute, slices.Concat(w.Log(at(0)).Records, w.Log(at(1)).Records))
				w.expectCommitted(at(0), 100)
				w.expectCommitted(at(1), 100)
				w.expectNoRepeats()
				if most != test.want {
					t.Errorf("%d calls ran at once, want %d", most, test.want)
				}
			})
		})
	}
}

func TestSlowPartitionLeavesAWorker(t *testing.T) {
	withOrders(t, 2, 0, func(w *world) {
		w.Produce(at(0), 50)
		w.start(setup{config: consumer.Config{Workers: 4}, handle: func(m *consumer.Message) {
			if m.Partition == 0 {
				time.Sleep(time.Minute)
			}
		}})
		time.Sleep(10 * time.Second)
		w.expectHandled(time.Second, w.Produce(at(1), 50))
	})
}

func TestPendingBytesAreBounded(t *testing.T) {
	simulate(t, sim.Options{RecordBytes: 1000}, func(w *world) {
		w.CreateTopic(orders, 1)
		w.Produce(at(0), 50)
		var calls callLog
		a := w.start(setup{
			config:  consumer.Config{Workers: 2, PartitionBuffer: 20_000},
			handler: func(_ context.Context, m *consumer.Message) error { calls.add(m); m.Defer(); return nil },
		})
		calls.expect(w, offsets(0, 20)...)
		a.expectPending(20, 0)
	})
}

// The member has only one worker, so the test also shows that a retry backoff
// does not occupy a worker.
func TestRetriesHoldUpOnlyTheirKey(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var done callLog
		var repaired atomic.Bool
		cfg := keyed(1, 2)
		cfg.Failure.Retries = -1
		a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 && !repaired.Load() {
				return errSink
			}
			done.add(m)
			return nil
		}})
		done.expect(w, 0, 1, 3, 5)
		w.expectCommitted(at(0), 2)
		a.expectPending(2, 2)
		time.Sleep(15 * time.Second)
		if err := a.consumer.Ready(); !errors.Is(err, errSink) {
			t.Errorf("Ready returned %v during retries", err)
		}
		w.must(a.consumer.Pause(at(0)))
		w.must(a.consumer.Ready())
		repaired.Store(true)
		time.Sleep(15 * time.Second)
		done.expect(w)
		w.must(a.consumer.Resume(at(0)))
		done.expect(w, 2, 4)
		w.must(a.consumer.Ready())
		a.expectPending(0, 6)
	})
}

func TestFailureOnAWorkerEndsRun(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		a := w.start(setup{config: keyed(4, 2), handle: func(m *consumer.Message) {
			if m.Offset == 2 {
				time.Sleep(time.Millisecond)
				panic(errSink)
			}
		}})
		<-a.Done
		if failure, ok := errors.AsType[*consumer.HandlerError](a.Result()); !ok || failure.Offset != 2 {
			t.Errorf("Run returned %v, want the failure at offset 2", a.Result())
		}
		var calls callLog
		w.start(setup{config: keyed(4, 2), handle: calls.handle})
		calls.expect(w, 2, 4)
	})
}

// t.Fatal in a handler calls Goexit.
func TestGoexitOnAWorkerEndsRun(t *testing.T) {
	for _, where := range []string{"handler", "DeadLetter"} {
		t.Run(where, func(t *testing.T) {
			withOrders(t, 1, 6, func(w *world) {
				cfg := keyed(4, 2)
				cfg.Failure.Then = consumer.ThenSkip
				cfg.Failure.DeadLetter = func(context.Context, *consumer.Message, error) error {
					runtime.Goexit()
					return nil
				}
				a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
					if m.Offset != 2 {
						return nil
					}
					time.Sleep(time.Millisecond)
					if where == "handler" {
						runtime.Goexit()
					}
					return errSink
				}})
				<-a.Done
				if failure, ok := errors.AsType[*consumer.HandlerError](a.Result()); !ok || failure.Offset != 2 {
					t.Errorf("Run returned %v, want the failure at offset 2", a.Result())
				}
				a.expectNoLoss()
				var calls callLog
				w.start(setup{config: keyed(4, 2), handle: calls.handle})
				calls.expect(w, 2, 4)
			})
		})
	}
}

func TestPanicInKeyEndsRun(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		cfg := consumer.Config{Workers: 2, Failure: consumer.FailurePolicy{Retries: -1}}
		cfg.Parallel.Key = func(*consumer.Message) []byte { panic(errSink) }
		a := w.start(setup{config: cfg})
		<-a.Done
		if !errors.Is(a.Result(), errSink) || w.Committed(group, at(0)).Offset > 0 {
			t.Errorf("Run returned %v and committed %+v", a.Result(), w.Committed(group, at(0)))
		}
	})
}

func TestCloseInsideAWorker(t *testing.T) {
	withOrders(t, 1, 0, func(w *world) {
		var member atomic.Pointer[app]
		member.Store(w.start(setup{config: keyed(2, 1), handle: func(*consumer.Message) { member.Load().close() }}))
		w.Produce(at(0), 1)
		<-member.Load().Done
		w.must(member.Load().Result())
		w.expectCommitted(at(0), 1)
	})
}

func TestStuckWorkerIsReportedWhileOthersGoOn(t *testing.T) {
	withOrders(t, 1, 100, func(w *world) {
		a := w.start(setup{
			config: consumer.Config{Workers: 3, StuckAfter: 10 * time.Second},
			handle: func(m *consumer.Message) {
				time.Sleep(time.Second)
				switch m.Offset {
				case 0:
					time.Sleep(8 * time.Second) // this older call hides the stuck call from the watchdog for a while
				case 1:
					time.Sleep(30 * time.Second)
				}
			},
		})
		time.Sleep(16 * time.Second)
		if a.consumer.Ready() == nil {
			t.Error("the member is ready with a stuck handler")
		}
		w.expectHandled(2*time.Minute, w.Log(at(0)).Records)
		w.must(a.consumer.Ready())
		if stuck := eventsOf[consumer.HandlerStuck](a); len(stuck) != 1 || stuck[0].Err.Offset != 1 {
			t.Errorf("got %+v, want one event for offset 1", stuck)
		}
	})
}

// deferring starts a member whose handler calls Defer on each record. The
// returned function acknowledges the latest delivery of the given offset.
func (w *world) deferring(cfg consumer.Config, calls *callLog) (*app, func(int64, error)) {
	var acks sync.Map
	a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
		acks.Store(m.Offset, m.Defer())
		calls.add(m)
		return nil
	}})
	return a, func(offset int64, err error) {
		ack, _ := acks.Load(offset)
		ack.(func(error))(err)
	}
}

func TestDeferredRecordHoldsItsKeyAndFollowsThePolicy(t *testing.T) {
	withOrders(t, 1, 4, func(w *world) {
		var calls, dead callLog
		cfg := keyed(1, 2)
		cfg.Failure.Retries = 1
		cfg.Failure.DeadLetter = func(_ context.Context, m *consumer.Message, _ error) error { dead.add(m); return nil }
		a, ack := w.deferring(cfg, &calls)
		calls.expect(w, 0, 1)
		a.expectPending(4, 0)
		ack(1, nil)
		ack(1, errSink) // a second acknowledgement is ignored
		calls.expect(w, 3)
		ack(0, errSink)
		calls.expect(w, 0)
		ack(0, errSink)
		dead.expect(w, 0)
		calls.expect(w, 2)
		w.expectCommitted(at(0), 2)
	})
}

func TestHandlerErrorOverridesItsAcknowledgement(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		var calls callLog
		cfg := keyed(1, 1)
		cfg.Failure.Retries = 5
		a := w.start(setup{config: cfg, handler: func(_ context.Context, m *consumer.Message) error {
			ack := m.Defer()
			switch calls.add(m) {
			case 1:
				ack(nil)
				return errSink
			case 2:
				// this stale acknowledgement arrives during the last attempt
				time.AfterFunc(time.Second, func() { ack(nil) })
				return errSink
			case 3:
				ack(errSink)
			}
			return nil
		}})
		calls.expect(w, 0, 0, 0, 0)
		a.expectPending(1, 0)
	})
}

func TestRevocationWaitsForAcknowledgementsUntilItsTimeout(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var calls callLog
		cfg := keyed(1, 3)
		cfg.RevokeTimeout = 10 * time.Second
		a, ack := w.deferring(cfg, &calls)
		calls.expect(w, 0, 1, 2)
		time.AfterFunc(5*time.Second, func() { ack(0, nil); ack(2, nil) })
		a.stop()
		ack(1, nil) // an acknowledgement after the revocation is ignored
		a.expectNoLoss()
		if late := eventsOf[consumer.HandlerCancelled](a); len(late) != 1 || late[0].Offset != 1 {
			t.Errorf("got %+v, want one event for offset 1", late)
		}
		w.start(setup{config: cfg, handle: calls.handle})
		calls.expect(w, 1, 3, 4, 5)
	})
}

func TestSeekWaitsForAcknowledgementsAndDropsTheRest(t *testing.T) {
	withOrders(t, 1, 6, func(w *world) {
		var calls callLog
		a, ack := w.deferring(keyed(2, 2), &calls)
		calls.expect(w, 0, 1)
		ack(1, nil)
		calls.expect(w, 3)
		if next, err := a.consumer.Position(at(0)); next != 4 || err != nil {
			t.Errorf("Position returned %d and %v, want 4", next, err)
		}
		w.must(a.consumer.Seek(at(0), callbacks.Start{From: callbacks.FromOffset}))
		ack(0, nil)
		calls.expect(w)
		if metadata := w.Metadata(group, at(0)); metadata != "" {
			t.Errorf("the commit of the seek has metadata %q", metadata)
		}
		ack(3, nil)
		calls.expect(w, 0, 1)
		a.expectPending(6, 0)
	})
}

func TestDeferWithoutWorkersSkipsNothing(t *testing.T) {
	withOrders(t, 1, 3, func(w *world) {
		a, _ := w.deferring(consumer.Config{Failure: consumer.FailurePolicy{Then: consumer.ThenSkip}}, &callLog{})
		<-a.Done
		if !strings.Contains(fmt.Sprint(a.Result()), "Config.Workers") || w.Committed(group, at(0)).Offset > 0 {
			t.Errorf("Run returned %v and committed %+v", a.Result(), w.Committed(group, at(0)))
		}
	})
}

func TestMessageOfAWorkerRefusesWhatWouldLoseRecords(t *testing.T) {
	withOrders(t, 1, 1, func(w *world) {
		kept := make(chan *consumer.Message, 1)
		w.start(setup{config: keyed(1, 1), handle: func(m *consumer.Message) { kept <- m }})
		m := <-kept
		w.expectCommitted(at(0), 1)
		if err := m.Commit(w.t.Context()); !strings.Contains(fmt.Sprint(err), "Config.Workers") {
			t.Errorf("Commit returned %v", err)
		}
		if first, next := m.Offsets(); first != -1 || next != -1 {
			t.Errorf("Offsets returned %d and %d", first, next)
		}
		defer func() {
			if recover() == nil {
				t.Error("Defer did not panic after the handler had returned")
			}
		}()
		m.Defer()
	})
}
