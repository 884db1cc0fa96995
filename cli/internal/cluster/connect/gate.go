package connect

import (
	"context"
	"net"
	"time"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A gate dials a client's connections and can close them all at once. Its dial
// errors name the address.
type gate struct{ *conn.Gate }

func (t *target) newGate() *gate {
	if t.dialer != nil {
		return &gate{conn.NewGate(t.dialer)}
	}
	return &gate{conn.NewGate(&net.Dialer{Timeout: t.timeout})}
}

// Dial implements golang.org/x/net/proxy.Dialer.
func (g *gate) Dial(network, addr string) (net.Conn, error) {
	return g.DialContext(context.Background(), network, addr)
}

// DialContext implements golang.org/x/net/proxy.ContextDialer.
func (g *gate) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := g.Gate.DialContext(ctx, network, addr)
	if err != nil {
		return nil, &dialError{addr: addr, err: err}
	}
	return c, nil
}

// backoff returns the delay before a metadata retry. It returns 0 after all
// connections were closed, because no retry can succeed then.
func (g *gate) backoff() time.Duration {
	if g.Cause() != nil {
		return 0
	}
	return backoff
}

// dialError keeps the broker address as it was given. Go's network errors
// contain at most the resolved address.
type dialError struct {
	addr string
	err  error
}

func (e *dialError) Error() string { return "dialling " + e.addr + ": " + e.err.Error() }
func (e *dialError) Unwrap() error { return e.err }
