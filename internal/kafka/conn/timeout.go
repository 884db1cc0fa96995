// Package conn holds shared code for broker connections: dialling, the brokers'
// addresses, timeouts, hedged requests, and ways to close Sarama's own
// connections.
package conn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/internal/task"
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

// ErrCut means that this client closed the connection while the request was in
// flight.
var ErrCut = errors.New("the connection was cut")

// defaultGrace is how long [Within] waits for a request to return after its
// connection is closed.
const defaultGrace = time.Second

// grace replaces defaultGrace if it is not zero.
var grace atomic.Int64

// SetGrace is for tests. It sets how long [Within] waits for a request to
// return after its connection is closed. Zero restores the default.
func SetGrace(d time.Duration) { grace.Store(int64(d)) }

// Within calls the send function and returns its result. If the channel is
// closed and the function does not return soon afterwards, Within returns
// [ErrCut]. This is needed because Sarama sleeps for the broker's whole
// throttle time, and cannot be interrupted. An abandoned function keeps
// running, so it must not write to memory that the caller reuses.
func Within[T any](gone <-chan struct{}, send func() (T, error)) (none T, _ error) {
	request := task.Start(ErrCut, send)
	if !request.Wait(gone) {
		ctx, cancel := context.WithTimeout(context.Background(), cmp.Or(time.Duration(grace.Load()), defaultGrace))
		defer cancel()
		if !request.Wait(ctx.Done()) {
			return none, ErrCut
		}
	}
	return request.Value, request.Err
}
