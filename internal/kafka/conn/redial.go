package conn

import (
	"context"
	"net"
	"time"
)

const (
	// redialAfter is how long a dial runs alone.
	redialAfter = time.Second
	// redialTimeout limits each further dial. That is enough for two of a
	// name's addresses, as Go gives each at least 2 s.
	redialTimeout = 4 * time.Second
)

// A Redialer makes short dials beside one that hangs, and keeps the first
// connection. A single dial never looks its name up again, spends half of its
// time on a dead address out of two, and pauses up to 16 s between packets.
//
// The first dial goes on, so that slow networks and name servers still work.
// Its error is the result if none connects. A DNS lookup that hangs holds up
// all dials, because a [net.Resolver] merges concurrent lookups of one name.
type Redialer func(ctx context.Context, network, addr string) (net.Conn, error)

// Dial implements golang.org/x/net/proxy.Dialer.
func (r Redialer) Dial(network, addr string) (net.Conn, error) {
	return r.DialContext(context.Background(), network, addr)
}

// DialContext implements golang.org/x/net/proxy.ContextDialer.
func (r Redialer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	redialled := make(chan net.Conn, 1)
	timer := time.AfterFunc(redialAfter, func() {
		redialled <- r.redial(ctx, network, addr)
		cancel()
	})
	first, err := r(ctx, network, addr)
	if timer.Stop() {
		return first, err
	}

	cancel()
	other := <-redialled
	if other == nil {
		return first, err
	}
	if err == nil {
		_ = first.Close()
	}
	return other, nil
}

// redial dials until it connects. It returns nil if ctx ends first.
func (r Redialer) redial(ctx context.Context, network, addr string) net.Conn {
	for ctx.Err() == nil {
		attempt, cancel := context.WithTimeout(ctx, redialTimeout)
		c, err := r(attempt, network, addr)
		if err == nil {
			cancel()
			return c
		}
		<-attempt.Done() // a refusal must not start a busy loop
		cancel()
	}
	return nil
}
