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
func (l *Client) dialEarly(node int32) {
	if l.offsets.needed.Load() {
		return
	}

	ctx, cancel := context.WithTimeout(l.ended, idleAfter)
	early := &earlyConn{offer: make(chan socket), cancel: cancel}
	l.early.Store(early)

	l.running.Go(func() {
		defer cancel()
		defer close(early.offer)
		c, err := l.dial(ctx, node, l.offsets.timeout)
		if err != nil {
			return // the fetch dials again, and reports its failure
		}

		select {
		case early.offer <- c:
		case <-ctx.Done():
			c.Close()
		}
	})
}

// dropEarly closes the early connection, unless a fetch has taken it.
func (l *Client) dropEarly() {
	if early := l.early.Load(); early != nil {
		early.cancel()
	}
}

// takeEarly waits for the early connection, if f can use one. The caller holds
// f.turn.
func (f *offsetConn) takeEarly(ctx context.Context) {
	early := f.client.early.Load()
	if early == nil || f != f.client.offsets || f.needed.Load() {
		return
	}

	select {
	case c, ok := <-early.offer:
		if ok {
			f.conn, f.fetched = c, time.Now()
			f.needed.Store(true)
		}
	case <-ctx.Done():
	}
}
