package pool

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/internal/wait"
)

// A step says how the handler treats one record.
type step struct {
	key      byte
	takes    time.Duration
	failures int
	deferred bool
	skip     int64 // if positive, the handler seeks this far ahead
}

// inOrder is the model. It returns the records that one worker would handle.
func inOrder(script []step) (handled []int64) {
	for next := int64(0); next < int64(len(script)); next += max(1, script[next].skip) {
		handled = append(handled, next)
	}
	return handled
}

// TestModel compares the pool with a handler that takes records in order. Without
// seeks, each key sees the same records in the same order. With seeks, the pool
// may handle more records, but never fewer.
func TestModel(t *testing.T) {
	for seed := range tune.Cases(1200) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) { playModel(t, rand.New(rand.NewPCG(uint64(seed), 0))) })
		})
	}
}

// TestModelInABacklog has enough records with quick calls for streaks, and for
// queues that stop taking records below their limits.
func TestModelInABacklog(t *testing.T) {
	for seed := range tune.Cases(64) {
		tune.Bubble(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			playScripts(t, random, New(1+random.IntN(8), plenty), false, 600, func() step {
				s := step{key: "aabcdefghijklm.."[random.IntN(16)], takes: time.Duration(random.IntN(1000))}
				if random.IntN(200) == 0 {
					s.takes, s.failures = time.Millisecond, random.IntN(2)
					s.deferred = random.IntN(2) == 0
				}
				return s
			})
		})
	}
}

func playModel(t *testing.T, random *rand.Rand) {
	p, seeks := New(1+random.IntN(8), 1000<<random.IntN(8)), random.IntN(2) == 0
	playScripts(t, random, p, seeks, 30, func() step {
		s := step{
			key: "aabc.."[random.IntN(6)], takes: time.Duration(random.Int64N(int64(time.Second / 2))),
			failures: max(0, random.IntN(10)-7), deferred: random.IntN(3) == 0,
		}
		if seeks && random.IntN(4) == 0 {
			s.skip = 1 + random.Int64N(8)
		}
		return s
	})
}

// playScripts feeds a few queues with scripts of at most the given length.
func playScripts(t *testing.T, random *rand.Rand, p *Pool, seeks bool, length int, draw func() step) {
	var running atomic.Int32
	var feeding sync.WaitGroup
	for range 1 + random.IntN(3) {
		f := &feeder{rig: newRig(t, p), running: &running, busy: map[byte]bool{}, sought: wait.NewSignal(), target: -1}
		f.handle = f.attempt
		for range 1 + random.IntN(length) {
			f.script = append(f.script, draw())
		}
		feeding.Go(func() {
			f.feed()
			f.compare(seeks)
		})
	}
	feeding.Wait()
	synctest.Wait()
	equal(t, "memory in use", p.bytes, 0)
}

// A feeder plays the partition's goroutine and the application.
type feeder struct {
	*rig
	running *atomic.Int32
	sought  wait.Signal

	// Guarded by the rig's lock.
	script  []step
	busy    map[byte]bool
	handled []int64

	seeking sync.Mutex
	target  int64 // of a seek that feed has yet to follow, or -1
	epoch   int
}

// feed adds records and follows seeks, until nothing happens any more.
func (f *feeder) feed() {
	for next := int64(0); ; {
		switch {
		case f.closed.Load():
			f.Drain(f.t.Context().Done())
			f.seeking.Lock()
			next, f.target = f.target, -1
			f.closed.Store(false)
			f.seeking.Unlock()
		case next < int64(len(f.script)) && f.HasRoom():
			f.Add(func() (Record, bool) {
				if next == int64(len(f.script)) {
					return Record{}, false
				}
				next++
				return f.record(next-1, f.script[next-1].key), true
			})
		default:
			select {
			case <-f.Changes():
			case <-f.sought:
			case <-time.After(time.Hour):
				return
			}
		}
	}
}

func (f *feeder) attempt(offset int64, c *Call) error {
	defer f.running.Add(-1)
	running := f.running.Add(1)
	if int(running) > f.pool.size {
		f.t.Errorf("%d calls run on %d workers", running, f.pool.size)
	}
	if !f.script[offset].deferred {
		return f.work(offset)
	}
	c.Defer()
	go func() { c.Acknowledge(f.work(offset)) }()
	return nil
}

func (f *feeder) work(offset int64) error {
	var s step
	f.locked(func() {
		s = f.script[offset]
		f.script[offset].failures--
		if f.busy[s.key] {
			f.t.Errorf("offset %d runs beside another record of its key", offset)
		}
		f.busy[s.key] = s.key != '.'
	})
	defer f.locked(func() { f.busy[s.key] = false })
	time.Sleep(s.takes)
	if s.failures > 0 {
		return errHandler
	}
	f.locked(func() { f.handled = append(f.handled, offset) })
	if s.skip > 0 {
		f.seek(offset, offset+s.skip)
	}
	return nil
}

// seek does what the partition table does with a handler's seek.
func (f *feeder) seek(from, to int64) {
	f.seeking.Lock()
	defer f.seeking.Unlock()
	epoch := f.epoch
	reposition := func() {
		f.epoch++
		f.target = to
		f.closed.Store(true)
		f.sought.Notify()
	}
	later := func() {
		f.seeking.Lock()
		defer f.seeking.Unlock()
		if f.epoch == epoch {
			reposition()
		}
	}
	result := f.Seek(Seek{
		Offset: to, ByRecord: true, Record: from, Pending: f.target >= 0, PendingOffset: f.target, Later: later,
	})
	if result.Reposition {
		reposition()
	}
}

func (f *feeder) compare(seeks bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	want := inOrder(f.script)
	for _, offset := range want {
		if !slices.Contains(f.handled, offset) {
			f.t.Errorf("offset %d is lost: got %v, the model has %v; script %v", offset, f.handled, want, f.script)
			return
		}
	}
	if seeks {
		return
	}
	equal(f.t, "handled records", len(f.handled), len(want))
	equal(f.t, "finished records", len(f.finished), len(want))
	for _, key := range []byte("abcdefghijklm") {
		own := slices.DeleteFunc(slices.Clone(f.handled), func(o int64) bool { return f.script[o].key != key })
		if !slices.IsSorted(own) {
			f.t.Errorf("key %c was handled in the order %v", key, own)
		}
	}
}
