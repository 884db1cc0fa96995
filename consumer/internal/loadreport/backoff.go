package loadreport

import (
	"context"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
)

// longestBackoff is how long a refused request is not repeated, at most.
const longestBackoff = time.Minute

// A backoff repeats a refused request less and less often. Each attempt costs
// the brokers new connections. It is safe for concurrent use.
type backoff struct {
	mu       sync.Mutex
	failures int
	until    time.Time
	err      error
}

// do calls request, or returns its last error if that was too recent.
func (b *backoff) do(ctx context.Context, request func() error) error {
	err := b.recent()
	if err != nil {
		return err
	}

	err = request()
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case err == nil:
		b.failures = 0
	case ctx.Err() == nil: // a request that timed out has waited already
		b.failures++
		b.until = time.Now().Add(wait.Backoff(Interval, longestBackoff, b.failures))
		b.err = err
	}
	return err
}

func (b *backoff) recent() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Now().Before(b.until) {
		return b.err
	}
	return nil
}
