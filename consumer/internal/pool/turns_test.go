package pool

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

const (
	busyQueues  = 10
	busyRecords = 8 * streakCalls
	slowCall    = 5 * time.Millisecond
)

// A rota records the order in which a pool's queues get their calls.
type rota struct {
	t    *testing.T
	pool *Pool

	mu    sync.Mutex
	order []*rig
}

// queue returns a closed queue with the given number of records.
func (r *rota) queue(records int, takes time.Duration) *rig {
	q := newRig(r.t, r.pool)
	q.closed.Store(true)
	q.handle = func(int64, *Call) error {
		r.mu.Lock()
		r.order = append(r.order, q)
		r.mu.Unlock()
		time.Sleep(takes)
		return nil
	}
	for range records {
		q.addOne('.')
	}
	return q
}

func (r *rota) busyQueues(takes time.Duration) (queues []*rig) {
	for range busyQueues {
		queues = append(queues, r.queue(busyRecords, takes))
	}
	return queues
}

// open opens queues at once. A worker that began meanwhile would give the first
// queue its second turn before the last has had one.
func open(queues ...*rig) {
	pool := queues[0].pool
	pool.mu.Lock()
	defer pool.mu.Unlock()
	for _, q := range queues {
		q.closed.Store(false)
		q.enlist()
	}
	pool.wake()
}

// after returns the order of all calls, once the given time has passed.
func (r *rota) after(d time.Duration) []*rig {
	time.Sleep(d)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.order)
}

// longestWait returns the most calls of other queues before a call of q.
func longestWait(order []*rig, q *rig) (longest int) {
	for i := slices.Index(order, q); i >= 0; i = slices.Index(order, q) {
		longest = max(longest, i)
		order = order[i+1:]
	}
	return longest
}

func TestBusyQueuesGetEqualStreaks(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := &rota{t: t, pool: New(1, plenty)}
		queues := r.busyQueues(time.Microsecond)

		open(queues...)
		order := r.after(time.Minute)

		equal(t, "calls", len(order), busyQueues*busyRecords)
		calls := map[*rig]int{}
		for i, q := range order {
			calls[q]++
			if lead := calls[q] - i/busyQueues; lead > streakCalls+1 {
				t.Fatalf("at call %d a queue is %d calls ahead of the mean, want at most a streak", i, lead)
			}
		}
		if changes := len(slices.Compact(slices.Clone(order))); changes > len(order)/6 {
			t.Errorf("the worker changed its queue %d times in %d calls, want streaks", changes, len(order))
		}
	})
}

func TestQuietQueueWaitsForNoStreak(t *testing.T) {
	for _, workers := range []int{1, 4} {
		tune.Bubble(t, func(t *testing.T) {
			r := &rota{t: t, pool: New(workers, plenty)}
			quiet := r.queue(2*streakCalls, time.Microsecond) // it has had a streak of its own
			open(quiet)
			r.after(time.Minute)
			open(r.busyQueues(time.Microsecond)...)

			for range 10 {
				before := len(r.after(97 * time.Microsecond))
				quiet.add("...")
				order := r.after(4 * busyQueues * time.Microsecond / time.Duration(workers))[before:]

				equal(t, "the quiet queue's unfinished records", quiet.firstUnfinished(), noBarrier)
				if got, want := longestWait(order, quiet), busyQueues+workers; got > want {
					t.Errorf("%d workers: a record waited for %d calls, want at most %d", workers, got, want)
				}
			}
			r.after(time.Minute)
		})
	}
}

func TestRecordsBehindAStuckKeyAreNoBacklog(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := newRig(t, New(1, plenty))
		r.add(strings.Repeat("a", refill))
		r.closed.Store(true)

		keys := []byte("bcd")
		r.HasRoom()
		r.Add(func() (Record, bool) {
			if len(keys) == 0 {
				return Record{}, false
			}
			record := r.record(int64(2*refill-len(keys)), keys[0])
			keys = keys[1:]
			return record, true
		})

		equal(t, "ready records", len(r.ready), 3)
		equal(t, "backlog", r.backlog, false)
	})
}

func TestNoStreaksBesideASlowQueue(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := &rota{t: t, pool: New(1, plenty)}
		slow := r.queue(busyRecords, slowCall)
		queues := r.busyQueues(time.Microsecond)

		open(append(queues, slow)...)
		order := r.after(time.Minute)

		equal(t, "the slow queue's longest wait", longestWait(order, slow), busyQueues)
		for _, q := range queues {
			if got, want := longestWait(order, q), busyQueues; got > want {
				t.Errorf("a quick queue waited for %d calls, want at most %d", got, want)
			}
		}
	})
}

func TestQueueThatDefersKeepsItsTurn(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := &rota{t: t, pool: New(1, plenty)}
		queues := r.busyQueues(time.Microsecond)
		deferring, record := queues[0], queues[0].handle
		deferring.handle = func(offset int64, c *Call) error {
			c.Defer()
			c.Acknowledge(nil)
			return record(offset, c)
		}

		open(queues...)
		order := r.after(time.Minute)

		order = order[slices.Index(order, deferring):]
		if got := longestWait(order, deferring); got > busyQueues {
			t.Errorf("the queue waited for %d calls, want at most %d", got, busyQueues)
		}
	})
}

func TestSlowQueuesAlternate(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		r := &rota{t: t, pool: New(1, plenty)}
		queues := r.busyQueues(slowCall)

		open(queues...)
		order := r.after(time.Minute)

		for _, q := range queues {
			equal(t, "a queue's longest wait", longestWait(order[busyQueues:], q), busyQueues-1)
		}
	})
}

func TestSlowCallEndsAStreak(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		const firstSlow = 2*streakCalls + 10
		r := &rota{t: t, pool: New(1, plenty)}
		queues := r.busyQueues(time.Microsecond)
		slowing, record := queues[0], queues[0].handle
		var since int
		slowing.handle = func(offset int64, c *Call) error {
			if offset == firstSlow {
				since = len(r.order)
			}
			if offset >= firstSlow {
				time.Sleep(slowCall)
			}
			return record(offset, c)
		}

		open(queues...)
		order := r.after(time.Minute)[since:]

		if next := order[:busyQueues]; longestWait(next, slowing) > 0 || slices.Contains(next[2:], slowing) {
			t.Errorf("the queue kept the worker after a slow call, want at most one more call")
		}
		equal(t, "its longest wait", longestWait(order, slowing), busyQueues-1)
	})
}
