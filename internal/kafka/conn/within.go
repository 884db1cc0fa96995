// Package conn holds shared code for broker connections: dialling, the brokers'
// addresses, timeouts, hedged requests, and ways to close Sarama's own
// connections.
package conn

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"
)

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
func Within[T any](gone <-chan struct{}, send func() (T, error)) (answer T, err error) {
	type result struct {
		answer T
		err    error
	}
	done := make(chan result, 1)
	go func() {
		answer, err := send()
		done <- result{answer, err}
	}()

	select {
	case r := <-done:
		return r.answer, r.err
	case <-gone:
	}

	select {
	case r := <-done:
		return r.answer, r.err
	case <-time.After(cmp.Or(time.Duration(grace.Load()), defaultGrace)):
		return answer, ErrCut
	}
}
