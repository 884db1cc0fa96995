package policy

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/strategy"
)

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
	Chain     *strategy.FallbackAssignor // its first assignor is retried
	Decision  *Decision
	Timeout   time.Duration // of the whole chain in a round; 0 for none
	Watch     *Watch        // judges a changed policy in place of the retries; may be nil
	Rebalance func()        // called once the assignor succeeds, if its result differs from the decision
}

// Start retries the assignor in the background until it succeeds, Stop is
// called or ctx is done. Attempts do not overlap, so an Assign that hangs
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
		if r.Watch.Changed() {
			continue
		}
		if guard.Call(func() error { return r.Attempt(ctx) }) == nil {
			return
		}
	}
}

// Attempt runs the assignor once, and judges it as a round does. It returns only
// when the assignor has, even after the timeout.
func (r Retry) Attempt(ctx context.Context) error {
	g := r.Decision.Group
	t, err := strategy.Tabulate(g)
	if err != nil {
		return err
	}
	first := alone(r.Chain, r.Timeout)
	returned := make(chan struct{})
	first.First = watched{r.Chain.First, returned}
	a, err := first.Try(ctx, t.Group)
	<-returned
	if err != nil || ctx.Err() != nil {
		return cmp.Or(err, ctx.Err())
	}
	r.Watch.recovered()
	used := &r.Decision.Assignment
	if len(a.UserData) > 0 || slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		return !slices.EqualFunc(a.Members[m.ID], used.Members[m.ID], strategy.TopicPartitions.Equal)
	}) {
		r.Rebalance()
	}
	return nil
}

// watched closes a channel when its one call of Assign ends.
type watched struct {
	strategy.Assignor
	returned chan struct{}
}

func (w watched) Unwrap() strategy.Assignor { return w.Assignor }

func (w watched) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	defer close(w.returned)
	return w.Assignor.Assign(ctx, g)
}
