package callbacks

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/task"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// Timeout limits each call of cb to limit, or to the context's deadline if that
// is sooner. If limit is 0, only the context applies. cb runs on a separate
// goroutine, one call at a time.
//
// When the time is up, Timeout cancels the call's context and returns
// [ErrTimeout] immediately. Timeout cannot stop cb, so the goroutine runs until
// cb returns. The result of that call is discarded, along with any start
// offsets it set. Further calls of SetStart or Commit fail with [ErrEnded], but
// a commit in flight is not cancelled.
//
// Later calls wait for the abandoned call to return, and the wait counts toward
// their own limit. So cb still sees every event, in order and one at a time. A
// call that times out while waiting still reaches cb later, with a context that
// is already done. A late assignment is delivered unchanged, so that
// assignments and revocations stay paired. A late revocation is delivered as a
// [Loss] with [LossLate], because another member may own the partitions by
// then.
//
// The limit also applies to cb's [OnPrepare] calls, which wait only for earlier
// OnPrepare calls of the same partition. OnAssign first waits up to a second
// for its partitions' OnPrepare calls to return. Its time limit starts after
// that wait. Time that an OnPrepare call spends queued because of
// [PartitionState.Concurrency] does not count toward the limit.
//
// The result serves one consumer. If several shared it, their calls would wait
// for each other, and one's slow callback could turn another's revocation into a
// loss. Call Timeout once for each consumer.
func Timeout(cb Callbacks, limit time.Duration) Callbacks {
	return &timeout{inner: cb, limit: limit}
}

type timeout struct {
	inner Callbacks
	limit time.Duration

	mu   sync.Mutex
	last <-chan struct{} // closed when the most recently queued call has returned

	preparing map[strategy.TopicPartition]*timeout // orders each partition's OnPrepare calls
}

// Unwrap lets a client, such as package consumer, check the callbacks.
func (t *timeout) Unwrap() []Callbacks { return []Callbacks{t.inner} }

// prepareGrace is how long OnAssign waits for an OnPrepare call that is still
// running after its context ended.
const prepareGrace = time.Second

func (t *timeout) preparer() OnPrepare {
	inner := PreparerOf(t.inner)
	if inner == nil {
		return nil
	}

	limited := func(f prepareFunc) prepareFunc {
		return func(ctx context.Context, preparation *Preparation) error {
			// Each partition has its own queue, so different partitions are
			// prepared concurrently. The queue has no limit of its own.
			t.mu.Lock()
			if t.preparing == nil {
				t.preparing = map[strategy.TopicPartition]*timeout{}
			}
			queue := cmp.Or(t.preparing[preparation.Partition], &timeout{})
			t.preparing[preparation.Partition] = queue
			t.mu.Unlock()

			// Unlike a plain timeout, this limit pauses while the call waits
			// for a slot of a PartitionState.
			if t.limit > 0 {
				var cancel context.CancelFunc
				ctx, cancel = guard.WithLimit(ctx, t.limit, context.DeadlineExceeded)
				defer cancel()
			}
			_, err := queue.run(ctx, func(ctx context.Context, _ bool) error { return f(ctx, preparation) })
			return err
		}
	}

	return prepareFuncs{limited(inner.Preparing), limited(inner.Discarded)}
}

// awaitPreparing waits up to prepareGrace for any OnPrepare calls that are
// still running for these partitions.
func (t *timeout) awaitPreparing(ctx context.Context, partitions []strategy.TopicPartitions) {
	ctx, cancel := context.WithTimeout(ctx, prepareGrace)
	defer cancel()

	for partition := range Each(partitions) {
		t.mu.Lock()
		queue := t.preparing[partition]
		delete(t.preparing, partition)
		t.mu.Unlock()

		// An empty call returns once the calls queued before it have returned.
		if queue != nil {
			_, _ = queue.run(ctx, func(context.Context, bool) error { return nil })
		}
	}
}

func (t *timeout) Assigned(ctx context.Context, a *Assignment) error {
	// The callback gets a copy, so that one that runs past its limit cannot set
	// start offsets in the original.
	child := a.child()
	t.awaitPreparing(ctx, child.Added)
	inTime, err := t.run(ctx, func(ctx context.Context, _ bool) error { return t.inner.Assigned(ctx, child) })

	starts := child.End()
	if inTime {
		a.adopt(starts, child.Resets())
	}
	return err
}

func (t *timeout) Revoked(ctx context.Context, r *Revocation) error {
	// Ending the copy keeps a callback that runs past its limit from
	// committing.
	child := r.child()
	defer child.End()

	_, err := t.run(ctx, func(ctx context.Context, late bool) error {
		if late {
			// Another member may own the partitions by now.
			loss := child.asLateLoss(context.Cause(ctx))
			return t.inner.Lost(ctx, loss)
		}
		return t.inner.Revoked(ctx, child)
	})
	return err
}

func (t *timeout) Lost(ctx context.Context, l *Loss) error {
	loss := l.clone()
	_, err := t.run(ctx, func(ctx context.Context, _ bool) error { return t.inner.Lost(ctx, loss) })
	return err
}

// run calls f after earlier calls return, and waits for f until the time limit.
// f receives late == true if the limit expired before f could start.
func (t *timeout) run(ctx context.Context, f func(ctx context.Context, late bool) error) (inTime bool, err error) {
	cancel := context.CancelFunc(func() {})
	if t.limit > 0 {
		ctx, cancel = context.WithTimeout(ctx, t.limit)
	}
	defer cancel()

	// f runs even after the limit has expired, so that the callback sees every
	// event.
	previous, done := t.enqueue()
	call := task.Start(errExited, func() (any, error) {
		defer close(done)
		if previous != nil {
			<-previous
		}
		late := ctx.Err() != nil
		return nil, protect(func() error { return f(ctx, late) })
	})
	if call.Wait(ctx.Done()) {
		return true, call.Err
	}

	// Report whether f has not even started, because the fault then lies with
	// an earlier call.
	if previous != nil && !wait.Closed(previous) {
		return false, fmt.Errorf("%w because the previous callback is still running: %w",
			ErrTimeout, context.Cause(ctx))
	}
	return false, fmt.Errorf("%w: %w", ErrTimeout, context.Cause(ctx))
}

// enqueue adds a call to the queue. If previous is not nil, the call must not
// start until it is closed. The call must close done when it returns.
func (t *timeout) enqueue() (previous <-chan struct{}, done chan<- struct{}) {
	t.mu.Lock()
	defer t.mu.Unlock()

	previous = t.last
	current := make(chan struct{})
	t.last = current
	return previous, current
}
