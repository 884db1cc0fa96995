package conn

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/IBM/sarama"
)

const (
	// hedgeDelay is how long to wait for one broker before also sending the
	// request to another.
	hedgeDelay = time.Second
	// maxAge limits how long requests keep going to the same broker, because a
	// broker that is cut off from the controller keeps returning old metadata.
	maxAge = time.Minute
)

// A Closer is a connection of any kind.
type Closer interface {
	comparable
	Close()
}

// A Hedger sends requests that any broker can answer. It keeps the connection
// that answered last. It is not safe for concurrent use.
type Hedger[C Closer] struct {
	Open func(ctx context.Context, addr string) (C, error)

	kept   C
	opened time.Time
	addr   string // of the connection that answered last, even if it is closed
}

// Hedge returns the first successful result of the send function. It starts
// with the cached connection, and also tries the next address whenever an
// attempt fails or is slow. The function may therefore run concurrently, and
// must return when its context ends. Hedge stops after an authentication
// failure, because more attempts could lock the user out.
//
// The returned error omits the cached connection's failure, as that connection
// may just have been stale.
func Hedge[C Closer, T any](
	ctx context.Context, h *Hedger[C], addrs []string, send func(context.Context, C) (T, error),
) (T, error) {
	type result struct {
		value T
		conn  C
		addr  string
		kept  bool
		err   error
	}
	var none C
	if len(addrs) > 1 {
		h.Rotate(maxAge)
	}
	if len(addrs) > 1 && addrs[0] == h.addr { // a rotation must not return to the same broker
		addrs = slices.Clone(addrs)
		last := len(addrs) - 1
		addrs[0], addrs[last] = addrs[last], addrs[0]
	}
	attempts, cancel := context.WithCancel(ctx)
	defer cancel()
	results, running := make(chan result), 0
	start := func(c C, addr string) {
		running++
		go func() {
			r := result{conn: c, addr: addr, kept: c != none}
			if !r.kept {
				r.conn, r.err = h.Open(attempts, addr)
			}
			if r.err == nil {
				r.value, r.err = send(attempts, r.conn)
			}
			results <- r
		}()
	}
	timer := time.NewTimer(hedgeDelay)
	defer timer.Stop()
	next := func() {
		if len(addrs) > 0 && attempts.Err() == nil {
			start(none, addrs[0])
			addrs = addrs[1:]
			timer.Reset(hedgeDelay)
		}
	}
	if h.kept != none {
		start(h.kept, "")
		h.kept = none
	} else {
		next()
	}
	var value T
	var errs []error
	for running > 0 {
		select {
		case <-timer.C:
			next()
		case r := <-results:
			running--
			if r.err == nil && h.kept == none {
				value, h.kept = r.value, r.conn
				if !r.kept {
					h.opened = time.Now()
					h.addr = r.addr
				}
				cancel()
				continue
			}
			if r.conn != none {
				r.conn.Close()
			}
			if !r.kept && attempts.Err() == nil {
				errs = append(errs, r.err)
			}
			if errors.Is(r.err, sarama.ErrSASLAuthenticationFailed) {
				addrs = nil
			}
			next()
		}
	}
	if h.kept != none {
		return value, nil
	}
	if err := errors.Join(append(errs, context.Cause(ctx))...); err != nil {
		return value, err
	}
	return value, sarama.ErrOutOfBrokers // there were no addresses
}

// Rotate closes the cached connection if it is older than age, so that the next
// request goes to another broker. The minimum age limits how often connections
// are reopened.
func (h *Hedger[C]) Rotate(age time.Duration) {
	if time.Since(h.opened) >= age {
		h.Close()
	}
}

// Close closes the cached connection.
func (h *Hedger[C]) Close() {
	var none C
	if h.kept != none {
		h.kept.Close()
		h.kept = none
	}
}
