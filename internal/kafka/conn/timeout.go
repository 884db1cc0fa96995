package conn

import (
	"errors"
	"fmt"
	"sync"
	"time"
)

// ErrSilent is the error of a connection on which nothing arrived in time.
var ErrSilent = errors.New("no answer")

// Silence returns an error that wraps [ErrSilent] and says how long the caller
// waited.
func Silence(waited time.Duration) error { return fmt.Errorf("%w within %v", ErrSilent, waited) }

// A Timeout says how long to wait for a broker before trying a new connection.
// A dead connection looks like a slow broker, so the timeout starts short and
// grows when it expires or when responses are slow. It is safe for concurrent
// use.
type Timeout struct {
	Min, Max time.Duration

	mu      sync.Mutex
	current time.Duration
}

// Get returns the timeout for the next request.
func (t *Timeout) Get() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return min(max(t.current, t.Min), t.Max)
}

// Observe notes how long a request waited, and how it ended.
func (t *Timeout) Observe(waited time.Duration, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		t.current = 2 * waited
	case errors.Is(err, ErrSilent):
		t.current = min(2*max(t.current, t.Min), t.Max)
	}
}

// Timed calls send with the current timeout, and adjusts the timeout from the
// call's duration and error.
func (t *Timeout) Timed[T any](send func(timeout time.Duration) (T, error)) (T, error) {
	began := time.Now()
	response, err := send(t.Get())
	t.Observe(time.Since(began), err)
	return response, err
}
