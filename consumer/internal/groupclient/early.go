package groupclient

import (
	"context"
	"time"
)

// An earlyConn is the connection for the first offset fetch. It is opened while
// the member joins. It closes after idleAfter, because the member may get no
// partition, and an idle connection may have been dropped silently.
type earlyConn struct {
	offer  chan socket // closed once the connection is taken, has failed or is dropped
	cancel context.CancelFunc
}

// dialEarly starts to open the connection of [Client.Committed], unless a fetch
// has done that.
func (c *Client) dialEarly(node int32) {
	if c.offsets.needed.Load() {
		return
	}

	ctx, cancel := context.WithTimeout(c.ended, idleAfter)
	early := &earlyConn{offer: make(chan socket), cancel: cancel}
	c.early.Store(early)

	c.running.Go(func() {
		defer cancel()
		defer close(early.offer)
		sock, err := c.dial(ctx, node, c.offsets.timeout)
		if err != nil {
			return // the fetch dials again, and reports its failure
		}

		select {
		case early.offer <- sock:
		case <-ctx.Done():
			sock.Close()
		}
	})
}

// dropEarly closes the early connection, unless a fetch has taken it.
func (c *Client) dropEarly() {
	if early := c.early.Load(); early != nil {
		early.cancel()
	}
}

// takeEarly waits for the early connection, if o can use one. The caller holds
// o.turn.
func (o *offsetConn) takeEarly(ctx context.Context) {
	early := o.client.early.Load()
	if early == nil || o != o.client.offsets || o.needed.Load() {
		return
	}

	select {
	case c, ok := <-early.offer:
		if ok {
			o.conn, o.fetched = c, time.Now()
			o.needed.Store(true)
		}
	case <-ctx.Done():
	}
}
