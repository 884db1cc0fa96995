package pool

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	ackTimeout  = 30 * time.Second
	repeatAfter = 100 * time.Millisecond
	retryAfter  = time.Second
)

var errHandler = errors.New("the handler failed")

// A rig is a queue that records its calls. Use it on virtual time.
type rig struct {
	*Queue
	t      *testing.T
	leave  context.CancelFunc
	closed atomic.Bool
	handle func(offset int64, c *Call) error

	mu               sync.Mutex
	called, finished []int64
	calls            map[int64]*Call // each record's latest call
	inFlight         [2]int64
	probing          []bool
}

// newRig returns a rig whose handler defers every record.
func newRig(t *testing.T, p *Pool) *rig {
	r := &rig{t: t, calls: map[int64]*Call{}}
	r.handle = func(_ int64, c *Call) error { c.Defer(); return nil }
	ctx, leave := context.WithCancel(t.Context())
	r.leave = leave
	r.Queue = p.NewQueue(Options{
		Succeeded:  func() {},
		MaxRecords: 100, MaxBytes: 1 << 20, Handlers: ctx, AckTimeout: ackTimeout, RepeatAfter: repeatAfter,
		Open:     func() bool { return !r.closed.Load() },
		InFlight: func(oldest, highest int64) { r.locked(func() { r.inFlight = [2]int64{oldest, highest} }) },
		Probing:  func(on bool) { r.locked(func() { r.probing = append(r.probing, on) }) },
	})
	return r
}

func (r *rig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

type job struct {
	*rig
	offset int64
}

func (j job) Handle(c *Call) error {
	j.locked(func() {
		j.called = append(j.called, j.offset)
		j.calls[j.offset] = c
	})
	err := j.handle(j.offset, c)
	if err == nil {
		c.Succeeded()
	}
	return err
}

func (job) Failed(error, bool, bool) (Verdict, time.Duration) { return Retry, retryAfter }

func (j job) Finished() { j.locked(func() { j.finished = append(j.finished, j.offset) }) }

// add adds one record for each letter, which is its key. A dot is no key.
func (r *rig) add(keys string) {
	for _, key := range keys {
		r.addOne(byte(key))
		synctest.Wait()
	}
}

// addOne adds a record, whether or not the queue has room.
func (r *rig) addOne(key byte) {
	r.room = room{}
	r.Add(func() (Record, bool) { return r.record(r.end, key), true })
}

func (r *rig) record(offset int64, key byte) Record {
	record := Record{Offset: offset, Bytes: 1000 - recordOverhead, Job: job{r, offset}}
	if key != '.' {
		record.Key = []byte{key}
	}
	return record
}

func (r *rig) ack(offset int64, err error) {
	var c *Call
	r.locked(func() { c = r.calls[offset] })
	c.Acknowledge(err)
	synctest.Wait()
}

// hang makes each call wait for a value from the returned channel.
func (r *rig) hang() chan<- error {
	results := make(chan error)
	r.handle = func(int64, *Call) error { return <-results }
	r.t.Cleanup(func() { close(results) })
	return results
}

// take returns a list's new entries, once all workers are idle.
func (r *rig) take(list *[]int64) (got []int64) {
	synctest.Wait()
	r.locked(func() { got, *list = *list, nil })
	return got
}

func (r *rig) expect(list *[]int64, want ...int64) {
	r.t.Helper()
	got := r.take(list)
	slices.Sort(got)
	if !slices.Equal(got, want) {
		r.t.Errorf("got offsets %v, want %v", got, want)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
