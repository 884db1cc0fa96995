package conn

import (
	"context"
	"net"
	"sync"
)

// A Gate is a dialer that tracks a client's connections, including those that
// Sarama opens, so that all can be closed at once. It is safe for concurrent
// use.
type Gate struct {
	ctx    context.Context // cancelled by Shut, which stops new dials
	cancel context.CancelCauseFunc
	dialer Dialer

	mu    sync.Mutex
	conns map[*gatedConn]struct{}
}

// NewGate returns an open gate that dials with d. Set it as the client's proxy
// dialer.
func NewGate(d Dialer) *Gate {
	g := &Gate{dialer: d, conns: map[*gatedConn]struct{}{}}
	g.ctx, g.cancel = context.WithCancelCause(context.Background())
	return g
}

// Dial implements golang.org/x/net/proxy.Dialer.
func (g *Gate) Dial(network, addr string) (net.Conn, error) {
	return g.DialContext(context.Background(), network, addr)
}

// DialContext implements golang.org/x/net/proxy.ContextDialer. It fails when
// ctx ends or the gate is shut.
func (g *Gate) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if cause := g.Cause(); cause != nil { // Sarama's retries would else open hundreds of connections
		return nil, cause
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(g.ctx, func() { cancel(context.Cause(g.ctx)) })()
	raw, err := dial(ctx, g.dialer, network, addr)
	if err != nil {
		if cause := context.Cause(g.ctx); cause != nil {
			err = cause
		}
		return nil, err
	}

	c := &gatedConn{Conn: raw, gate: g}
	g.mu.Lock()
	defer g.mu.Unlock()
	if cause := context.Cause(g.ctx); cause != nil { // Shut may have been called since the dial
		_ = raw.Close()
		return nil, cause
	}
	g.conns[c] = struct{}{}
	return c, nil
}

// Shut closes all connections, and makes later dials fail with cause. Only the
// first call's cause is kept.
func (g *Gate) Shut(cause error) {
	g.cancel(cause)
	g.Break()
}

// Break closes all open connections. Later dials still work.
func (g *Gate) Break() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for c := range g.conns {
		_ = c.Conn.Close()
	}
	clear(g.conns)
}

// Context returns a context that Shut ends.
func (g *Gate) Context() context.Context { return g.ctx }

// Cause returns why the gate was shut, nil while it is open.
func (g *Gate) Cause() error { return context.Cause(g.ctx) }

type gatedConn struct {
	net.Conn
	gate *Gate
}

// Close closes the connection and forgets it.
func (c *gatedConn) Close() error {
	c.gate.mu.Lock()
	delete(c.gate.conns, c)
	c.gate.mu.Unlock()
	return c.Conn.Close()
}
