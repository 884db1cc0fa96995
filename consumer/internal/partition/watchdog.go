package partition

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/strategy"
)

// DefaultStalledAfter is the default of consumer.Config.StalledAfter.
const DefaultStalledAfter = 30 * time.Second

// A Watchdog reports handlers that do not return and transactions that stay
// open. It restarts fetches that have stalled without an error. Set its fields
// before Run. Its methods are safe for concurrent use.
type Watchdog struct {
	StuckAfter, StalledAfter time.Duration

	// Partitions returns the partitions to check.
	Partitions func() []*Partition
	// AfterCheck runs after each check. It may be nil.
	AfterCheck func()

	// These callbacks must not block.
	Stuck     func(p strategy.TopicPartition, offset int64, since time.Duration)
	Returned  func(p strategy.TopicPartition)
	Restarted func(p strategy.TopicPartition, silence time.Duration, next int64)
	Trouble   func(p strategy.TopicPartition, err error) // for [ErrOpenTransaction]; nil ends it

	// Only Run writes these fields. It holds mu to change what Problems reads,
	// but not to ask a dispatcher: a probe would then wait behind busy workers.
	mu      sync.Mutex
	seen    map[*Partition]*observation
	resumed time.Time // when the process last resumed after being suspended
}

// An observation is a partition's state at the previous check.
type observation struct {
	call      Call
	callSince time.Time // when the current handler call was first seen; zero before the first check
	stuck     bool

	fetch        *fetch.Partition
	healthySince time.Time
	stalled      bool // the fetch was restarted, and has had no response since
	transaction  transactionWait
}

// Run checks the partitions periodically until ctx ends.
func (w *Watchdog) Run(ctx context.Context) {
	interval := max(min(w.StuckAfter/4, w.StalledAfter/4, time.Second), time.Millisecond)
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for last := time.Now(); ; {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}

		now := time.Now()
		// A tick that is this late means that the process did not run, as after
		// SIGSTOP. Handlers and fetches could not run either.
		var suspended time.Duration
		if gap := now.Sub(last); gap > 2*interval {
			suspended = gap - interval
		}
		w.check(now, suspended)
		last = now

		if w.AfterCheck != nil {
			w.AfterCheck()
		}
	}
}

// check checks every partition once. Time during which the whole process was
// suspended does not count towards the timeouts.
func (w *Watchdog) check(now time.Time, suspended time.Duration) {
	parts := w.Partitions()
	if suspended > 0 {
		w.resumed = now
	}

	// A new map drops the partitions that are no longer read.
	seen := make(map[*Partition]*observation, len(parts))
	for _, p := range parts {
		o := w.seen[p]
		if o == nil {
			o = &observation{}
		} else {
			o.callSince, o.healthySince = o.callSince.Add(suspended), o.healthySince.Add(suspended)
		}
		seen[p] = o

		call := p.Dispatcher.Oldest()
		w.mu.Lock()
		w.checkCall(now, p, o, call)
		w.checkFetch(now, p, o)
		w.mu.Unlock()
		if parallel, ok := p.Dispatcher.(ParallelDispatcher); ok {
			parallel.Check()
		}
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen = seen
}

// checkCall reports a call that is still the oldest after StuckAfter, once, and
// reports its return when another call or none has taken its place.
func (w *Watchdog) checkCall(now time.Time, p *Partition, o *observation, call Call) {
	switch {
	case o.callSince.IsZero() || call != o.call:
		if o.stuck {
			w.Returned(p.At)
		}
		o.call = call
		o.callSince = now
		o.stuck = false
		// A concurrent call may have been hidden behind older ones, so it is
		// timed from its start, or from the end of a suspension since then.
		if !call.Began.IsZero() {
			o.callSince = slices.MaxFunc([]time.Time{call.Began, w.resumed}, time.Time.Compare)
		}
	case call.Offset != NoOffset && !o.stuck && now.Sub(o.callSince) >= w.StuckAfter:
		o.stuck = true
		w.Stuck(p.At, call.Offset, now.Sub(o.callSince))
	}
}

// checkFetch restarts a stalled fetch. An empty response counts as healthy,
// because an open transaction causes empty responses. The fetcher itself
// reports a broker that withholds records.
func (w *Watchdog) checkFetch(now time.Time, part *Partition, seen *observation) {
	current := part.Fetch.Load()
	if current == nil || part.Stopped() {
		seen.fetch = nil
		seen.stalled = false
		return
	}
	// A new fetch gets the full time. It stays marked as stalled until a
	// response arrives.
	if seen.fetch != current {
		seen.fetch = current
		seen.healthySince = now
	}

	state := current.State()
	w.checkTransaction(now, part, &seen.transaction, &state)
	switch {
	case isClosed(state.Err): // the fetch is reopened when the handler returns
		seen.healthySince = now
	// The fetch does not count as stalled if the buffer is full, the broker is
	// throttling, or an error has already been reported.
	case state.Full, state.Throttled, state.Err != nil:
		seen.healthySince = now
		seen.stalled = false
	case state.Answered.After(seen.healthySince):
		seen.healthySince = state.Answered
		seen.stalled = false
	}

	// A restart would only download a slow response again. But a stalled fetch
	// needs a whole response to recover, as each one may stop halfway.
	if state.Progress.After(seen.healthySince) {
		seen.healthySince = state.Progress
	}

	if silence := now.Sub(seen.healthySince); silence >= w.StalledAfter {
		seen.stalled = true
		// Abandon closes the fetch and breaks its broker's connections. Set the
		// flag first: a worker reopens a closed fetch only if it is set.
		part.restarted.Store(true)
		current.Abandon()
		w.Restarted(part.At, silence, current.State().Next)
	}
}

// Problems returns the partitions with a stuck handler, and an error for each
// stalled fetch. Both are sorted. It reads the last check's results, so a
// readiness probe never waits for a worker.
func (w *Watchdog) Problems() (stuck []strategy.TopicPartition, stalled []error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var silent []strategy.TopicPartition
	for p, o := range w.seen {
		if o.stuck {
			stuck = append(stuck, p.At)
		}
		if o.stalled {
			silent = append(silent, p.At)
		}
	}

	slices.SortFunc(stuck, strategy.TopicPartition.Compare)
	slices.SortFunc(silent, strategy.TopicPartition.Compare)
	for _, p := range silent {
		stalled = append(stalled, fmt.Errorf("consumer: %s is stalled: its broker does not respond", Name(p)))
	}
	return stuck, stalled
}

// ErrOpenTransaction is consumer.ErrOpenTransaction.
var ErrOpenTransaction = errors.New("waiting for a producer to commit or abort its transaction")

// A transactionWait is a partition's wait at its last stable offset.
type transactionWait struct {
	offset int64
	since  time.Time // zero if the partition does not wait
}

// OpenTransaction returns an error if an open transaction has held the
// partition up for [Watchdog.StalledAfter], and otherwise nil.
func (p *Partition) OpenTransaction() error {
	if err := p.openTransaction.Load(); err != nil {
		return *err
	}
	return nil
}

// checkTransaction reports a partition that has long waited at the same last
// stable offset, and the end of that wait. Short transactions move that offset.
func (w *Watchdog) checkTransaction(now time.Time, p *Partition, wait *transactionWait, state *fetch.State) {
	// With read_committed, fetching stops at the last stable offset, state.End.
	// The reader waits only once it has also used up its buffer.
	withheld := state.Err == nil && state.End <= state.Next && state.Next < state.HighWatermark
	if !withheld || state.Bytes > 0 || state.End != wait.offset {
		*wait = transactionWait{offset: state.End}
		reported := p.openTransaction.Swap(nil) != nil
		if reported && (state.Err == nil || isClosed(state.Err)) { // a failed fetch reports its own recovery
			w.Trouble(p.At, nil)
		}
		return
	}

	// The wait is timed from the first check that finds it, and reported once.
	if wait.since.IsZero() {
		wait.since = now
	}
	if now.Sub(wait.since) >= w.StalledAfter && p.OpenTransaction() == nil {
		err := fmt.Errorf("%w, which begins at offset %d", ErrOpenTransaction, state.End)
		p.openTransaction.Store(&err)
		w.Trouble(p.At, err)
	}
}
