// Package conn has what connections to brokers share: dialling, the brokers'
// addresses, timeouts, hedged requests, and ways to cut Sarama's own connections.
package conn

import (
	"cmp"
	"errors"
	"sync/atomic"
	"time"
)

// ErrCut is the error of a request whose connection we broke.
var ErrCut = errors.New("the connection was cut")

// defaultGrace is how long a request may take to notice that its connection is
// cut.
const defaultGrace = time.Second

// grace replaces defaultGrace if it is not zero.
var grace atomic.Int64

// SetGrace is for tests. It sets how long [Within] waits for a request to
// notice that its connection is cut. Zero restores the default.
func SetGrace(d time.Duration) { grace.Store(int64(d)) }

// Within returns send's result, or [ErrCut] if gone is closed and send does not
// notice. Sarama holds a request back for as long as the broker has throttled it,
// and nothing ends that. Such a call is left behind, so send must not write to
// anything that is used again.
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
