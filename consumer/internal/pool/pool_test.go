package pool

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

const plenty = 1 << 30

func TestWorkersAreReservedForIdleQueues(t *testing.T) {
	for _, test := range []struct{ workers, idle, want int }{
		{1, 1, 1}, {2, 3, 1}, {4, 3, 2}, {4, 1, 3}, {4, 0, 4}, {16, 9, 12},
	} {
		tune.Bubble(t, func(t *testing.T) {
			p := New(test.workers, plenty)
			var idle []*rig
			for range test.idle {
				idle = append(idle, newRig(t, p))
			}
			r := newRig(t, p)
			r.hang()
			r.add(strings.Repeat(".", 20))
			equal(t, fmt.Sprintf("calls with %+v", test), len(r.take(&r.called)), test.want)
			for _, other := range idle {
				other.leave()
			}
			equal(t, "calls once it is alone", len(r.take(&r.called)), test.workers-test.want)
		})
	}
}

func TestFreeWorkerGoesToTheQueueWithFewestCalls(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		p := New(4, plenty)
		many, few := newRig(t, p), newRig(t, p)
		results := many.hang()
		few.hang()
		many.add(".....")
		few.add("...")
		results <- nil
		many.expect(&many.called, 0, 1, 2)
		few.expect(&few.called, 0, 1)
	})
}

func TestGoexitFreesTheWorker(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		r.handle = func(offset int64, _ *Call) error {
			if offset == 0 {
				runtime.Goexit()
			}
			return nil
		}
		r.add("aab")
		r.expect(&r.finished, 2)
	})
}

func TestClosedQueueStartsNothing(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		r.closed.Store(true)
		r.add("...")
		r.expect(&r.called)
		r.closed.Store(false)
		r.Wake()
		equal(t, "calls", fmt.Sprint(r.take(&r.called)), "[0 1 2]")
	})
}

func TestAcknowledgements(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r, began := newRig(t, New(1, plenty)), time.Now()
		r.add("aab")
		r.expect(&r.called, 0, 2)
		equal(t, "in flight", r.inFlight, [2]int64{0, 2})
		equal(t, "a late Defer", r.calls[0].Defer(), false)
		r.ack(0, errHandler)
		equal(t, "a second acknowledgement", r.calls[0].Acknowledge(nil), false)
		time.Sleep(retryAfter)
		r.expect(&r.called, 0)
		equal(t, "the oldest call", r.Began(), began)
		for offset := range int64(3) {
			r.ack(offset, nil)
		}
		r.expect(&r.finished, 0, 1, 2)
		equal(t, "in flight", r.inFlight, [2]int64{-1, 2})
		equal(t, "the oldest call", r.Began(), time.Time{})
	})
}

func (r *rig) fill() (n int) {
	for ; r.HasRoom(); n++ {
		r.add("a")
	}
	return n
}

func TestLimits(t *testing.T) {
	for limit, set := range map[Limit]func(*rig){
		Records:    func(r *rig) { r.opts.MaxRecords = 6 },
		QueueBytes: func(r *rig) { r.opts.MaxBytes = 6 * (1000 - recordOverhead) },
		PoolBytes:  func(r *rig) { r.pool.maxBytes = 8000 },
	} {
		tune.Bubble(t, func(t *testing.T) {
			r := newRig(t, New(1, plenty))
			set(r)
			equal(t, "records", r.fill(), 6)
			r.ack(0, nil)
			equal(t, "records after one has finished", r.fill(), 1)
			equal(t, "Blocked", fmt.Sprint(r.Blocked()), fmt.Sprint(limit, 1))
		})
	}
}

// fillInRuns adds records with one key until the queue has no room. It returns
// the number of Add calls.
func (r *rig) fillInRuns(key byte) (runs int) {
	for next := r.end; r.HasRoom(); runs++ {
		r.Add(func() (Record, bool) {
			next++
			return r.record(next-1, key), true
		})
		synctest.Wait()
	}
	return runs
}

func TestRunsOfRecordsKeepTheLimits(t *testing.T) {
	for name, set := range map[string]func(*rig){
		"records":     func(r *rig) { r.opts.MaxRecords = 6 },
		"queue bytes": func(r *rig) { r.opts.MaxBytes = 6 * (1000 - recordOverhead) },
		"pool bytes":  func(r *rig) { r.pool.maxBytes = 8000 },
	} {
		tune.Bubble(t, func(t *testing.T) {
			r := newRig(t, New(1, plenty))
			set(r)
			r.fillInRuns('a')
			equal(t, name, r.end, 6)
		})
	}
}

func TestQueueTakesRecordsOnlyIfItNeedsThem(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		results := r.hang()
		equal(t, "Add calls", r.fillInRuns('.'), 1)
		equal(t, "records", r.end, refill)

		for range refill / 2 {
			results <- nil
		}
		synctest.Wait()
		equal(t, "signals while records are ready", len(r.Changes()), 0)

		for range refill/2 - 1 {
			results <- nil
		}
		synctest.Wait()
		equal(t, "signals at the last record", len(r.Changes()), 1)
	})
}

func TestQueueFillsUnlessItRunsSmoothly(t *testing.T) {
	for name, disturb := range map[string]func(r, other *rig){
		"slow calls": func(r, _ *rig) { r.noteSpeed(&Call{took: slowCall}) },
		"a seek":     func(r, _ *rig) { r.Seek(Seek{Offset: 2}) },
		"a call that hangs": func(_, other *rig) {
			time.Sleep(2 * heldUpAfter)
			other.add(".")
		},
	} {
		tune.Bubble(t, func(t *testing.T) {
			r := newRig(t, New(2, plenty))
			other := newRig(t, r.pool)
			r.hang()
			r.fillInRuns('.')
			equal(t, "records before "+name, r.end, refill)

			disturb(r, other)
			r.fillInRuns('.')
			equal(t, "records after "+name, r.tasks.len, r.opts.MaxRecords)
		})
	}
}

func TestQueueLooksPastABlockedKey(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		r.fillInRuns('a')
		equal(t, "records", int(r.end), r.opts.MaxRecords)
	})
}

func TestBlockedByWorkers(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		p := New(1, plenty)
		busy, waiting := newRig(t, p), newRig(t, p)
		results := busy.hang()
		busy.add("...")
		results <- nil
		synctest.Wait()
		waiting.add(".")
		equal(t, "the waiting queue", fmt.Sprint(waiting.Blocked()), fmt.Sprint(Workers, 1))
		equal(t, "the busy queue", fmt.Sprint(busy.Blocked()), fmt.Sprint(NoLimit, 0))
	})
}

func TestDrainedQueueGivesItsMemoryBack(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		p := New(2, 16_000)
		first, second := newRig(t, p), newRig(t, p)
		equal(t, "records of the first queue", first.fill(), 12)
		equal(t, "the second queue's share", second.fill(), 3)
		<-second.Changes()
		first.ack(0, nil)
		equal(t, "signals while memory is short", len(second.changed), 0)
		expired := make(chan struct{})
		time.AfterFunc(time.Second, func() { close(expired) })
		equal(t, "unacknowledged calls", first.Drain(expired), 1)
		equal(t, "signals", len(second.changed), 1)
		equal(t, "further records", second.fill(), 9)
		first.ack(1, nil)
		first.expect(&first.finished, 0)
	})
}

func TestOutage(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		p := New(1, plenty)
		failing, healthy := newRig(t, p), newRig(t, p)
		recovery := time.Now().Add(time.Minute)
		failing.handle = func(int64, *Call) error {
			if time.Now().Before(recovery) {
				return errHandler
			}
			return nil
		}
		failing.add(strings.Repeat(".", 50))
		equal(t, "calls before the outage is noticed", len(failing.take(&failing.called)), outageFailures)
		equal(t, "reports", fmt.Sprint(failing.probing), "[true]")
		healthy.add("..")
		healthy.expect(&healthy.called, 0, 1)
		time.Sleep(firstRound * 3 / 2)
		failing.expect(&failing.called, 16, 17, 18, 19)
		time.Sleep(time.Until(recovery) - time.Second)
		if n := len(failing.take(&failing.called)); n > 80*probesPerRound {
			t.Errorf("%d probes in a minute", n)
		}
		time.Sleep(5 * time.Second)
		equal(t, "finished records", len(failing.take(&failing.finished)), 50)
		equal(t, "reports", fmt.Sprint(failing.probing), "[true false]")
	})
}

func TestProbesGetPastBadRecords(t *testing.T) {
	for _, workers := range []int{1, 4} {
		tune.Bubble(t, func(t *testing.T) {
			r := newRig(t, New(workers, plenty))
			r.handle = func(offset int64, _ *Call) error {
				if offset < 80 {
					return errHandler
				}
				return nil
			}
			r.add(strings.Repeat(".", 82))
			time.Sleep(time.Minute)
			r.expect(&r.finished, 80, 81)
		})
	}
}

func TestQueueJoinsAnOutageByItsOwnFailures(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		p := New(1, plenty)
		for _, want := range []int{outageFailures, ownFailures} {
			r := newRig(t, p)
			r.handle = func(int64, *Call) error { return errHandler }
			r.add(strings.Repeat(".", 20))
			equal(t, "calls", len(r.take(&r.called)), want)
		}
	})
}

func TestSuccessesBetweenFailuresAreNoOutage(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		r.add(strings.Repeat(".", 60))
		for offset := int64(0); offset < 60; offset += 2 {
			r.ack(offset, errHandler)
			r.ack(offset+1, nil)
		}
		equal(t, "reports", len(r.probing), 0)
	})
}
