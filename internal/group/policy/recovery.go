package policy

import (
	"context"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

// FallbackOf converts an assignor to a FallbackAssignor, and reports whether it
// already had fallbacks. It moves an outer [strategy.Cooperative] wrapper
// inside the FallbackAssignor, because the wrapper would hide failures.
func FallbackOf(a strategy.Assignor) (*strategy.FallbackAssignor, bool) {
	if f, ok := a.(*strategy.FallbackAssignor); ok {
		return f, true
	}
	if w, ok := a.(strategy.Wrapper); ok {
		f, ok := w.Unwrap().(*strategy.FallbackAssignor)
		if ok && reflect.TypeOf(a) == reflect.TypeOf(strategy.Cooperative(f)) {
			own := *f
			own.First = strategy.Cooperative(f.First)
			return &own, true
		}
	}
	return strategy.Fallback(a), false
}

const minRetry, maxRetry = 2 * time.Second, time.Minute

// A Recovery retries a failed assignor, so that the group does not keep the
// fallback assignment forever. The zero value is ready, and it is safe for
// concurrent use.
type Recovery struct {
	mu     sync.Mutex
	cancel context.CancelFunc
	// delay grows with each failed rebalance. That limits the rebalances caused
	// by an assignor that succeeds only in background retries.
	delay time.Duration
}

// A Retry is a rebalance in which an assignor failed.
type Retry struct {
	Assignor  strategy.Assignor
	Group     *strategy.Group
	Used      *strategy.Assignment // the fallback's assignment
	Timeout   time.Duration
	Rebalance func() // called once the assignor succeeds, if its result differs from Used
}

// Start retries the assignor in the background until it succeeds, Stop is
// called or ctx is done. Attempts do not overlap, so an assignor that hangs
// blocks only one goroutine.
func (r *Recovery) Start(ctx context.Context, retry Retry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		r.cancel()
	}
	ctx, r.cancel = context.WithCancel(ctx)
	r.delay = min(max(2*r.delay, minRetry), maxRetry)
	go retry.run(ctx, r.delay)
}

// Stop ends the retries. Call it when a rebalance begins.
func (r *Recovery) Stop() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cancel != nil {
		r.cancel()
	}
}

// Reset ends the backoff after a rebalance without failures.
func (r *Recovery) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.delay = 0
}

func (r Retry) run(ctx context.Context, delay time.Duration) {
	for ; ; delay = min(2*delay, maxRetry) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(delay):
		}
		if guard.Call(func() error { return r.attempt(ctx) }) == nil {
			return
		}
	}
}

func (r Retry) attempt(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	a, err := r.Assignor.Assign(ctx, r.Group.Clone())
	if err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := strategy.Validate(r.Group, &a, strategy.ProtocolOf(r.Assignor)); err != nil {
		return err
	}
	if len(a.UserData) > 0 || slices.ContainsFunc(r.Group.Members, func(m strategy.Member) bool {
		return !slices.EqualFunc(a.Members[m.ID], r.Used.Members[m.ID], strategy.TopicPartitions.Equal)
	}) {
		r.Rebalance()
	}
	return nil
}
