package groupclient

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// A connection sends one class of requests (a [membership.Lane]) in order, on
// its own goroutine. The add and cut methods are safe for concurrent use.
type connection struct {
	client  *Client
	id      membership.Lane
	wake    wait.Signal
	timeout *conn.Timeout

	lookedUp bool // the coordinator was looked up before; only the goroutine uses it

	mu    sync.Mutex
	queue []membership.Request
	epoch uint64 // incremented by each call of cut
	conn  socket // opened only by the connection's goroutine
	stop  context.CancelFunc
}

func newConnection(l *Client, id membership.Lane) *connection {
	return &connection{client: l, id: id, wake: wait.NewSignal(), timeout: l.newTimeout(), stop: func() {}}
}

func (a *connection) add(r membership.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.queue = append(a.queue, r)
	a.wake.Notify()
}

// cut closes the connection without waiting for its requests.
func (a *connection) cut() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.epoch++
	a.queue = nil
	a.stop()
	a.drop()
}

// drop closes the socket. The caller must hold a.mu.
func (a *connection) drop() {
	if a.conn.Conn == nil {
		return
	}
	a.conn.Close()
	a.conn = socket{}
}

func (a *connection) at() uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.epoch
}

func (a *connection) run() {
	defer func() {
		a.mu.Lock()
		a.drop()
		a.mu.Unlock()
	}()

	for {
		select {
		case <-a.client.ended.Done():
			return
		case <-a.wake:
		}
		for a.next() {
		}
	}
}

// next sends one request and delivers its result. It returns false if no
// request is queued.
func (a *connection) next() bool {
	a.mu.Lock()
	if len(a.queue) == 0 || a.client.ended.Err() != nil {
		a.mu.Unlock()
		return false
	}
	r, epoch := a.queue[0], a.epoch
	a.queue = a.queue[1:]
	ctx, cancel := context.WithCancel(a.client.ended)
	a.stop = cancel
	a.mu.Unlock()
	defer cancel()

	body, err := a.send(ctx, &r, epoch)
	if r.Body == nil { // Warm only opens the connection; the next request reports any failure
		return true
	}

	d := Delivery{lane: a.id, epoch: epoch, Input: membership.Replied{ID: r.ID, Body: body}}
	if err != nil {
		d.Input = membership.Disconnected{Lane: a.id}
	}

	if !a.finish(epoch, err) {
		return true // the state machine no longer expects the result
	}

	if err != nil {
		a.client.cfg.Logger.Debug("coordinator connection failed", "lane", a.id.String(), "error", err)
	}
	a.client.reportOutcome(r.Body, body, err)
	a.client.deliver(d)
	return true
}

// finish records how a request ended. It returns false if the connection was cut or
// closed meanwhile.
func (a *connection) finish(epoch uint64, err error) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.epoch != epoch || a.client.ended.Err() != nil {
		return false
	}
	if err != nil {
		a.drop()
		a.queue = nil // the disconnection also fails the queued requests
	}
	a.client.noteResult(a.id, err)
	return true
}

// send sends a request and returns the response. If the connection turns out to
// be dead, a request that is safe to repeat is sent again on a new connection.
func (a *connection) send(ctx context.Context, request *membership.Request, epoch uint64) (wire.Reply, error) {
	if a.id == membership.Any {
		if _, ok := request.Body.(wire.FindCoordinator); !ok {
			return nil, errors.New("group client: only FindCoordinator goes to any broker")
		}
		return a.find(ctx)
	}

	for again := false; ; again = true {
		// A request without a body only opens the connection.
		sock, used, err := a.socket(ctx, request.Node, epoch)
		if err != nil || request.Body == nil {
			return nil, err
		}

		var reply wire.Reply
		var resend bool
		switch waits, repeatable := waitsForMembers(request.Body); {
		case !waits:
			reply, err = conn.Timed(a.timeout, func(d time.Duration) (wire.Reply, error) {
				return sock.exchange(ctx, request.Body, d)
			})
			// Brokers close idle connections, and the one for commits can be
			// idle for long.
			resend = !again && used && a.id == membership.Offsets && hungUp(err)
		case !repeatable:
			reply, err = a.exchangeHeld(ctx, sock, request.Body, epoch)
		default:
			reply, err = a.exchangeHedged(ctx, sock, request, epoch)
		}
		if err == nil {
			return reply, nil
		}

		if !resend || ctx.Err() != nil {
			return nil, conn.Explain(err)
		}
		a.mu.Lock()
		a.drop()
		a.mu.Unlock()
	}
}

// find looks up the coordinator for the state machine. A join follows the first
// lookup. A later one means that the coordinator may have moved.
func (a *connection) find(ctx context.Context) (wire.Reply, error) {
	first := !a.lookedUp
	a.lookedUp = true
	a.client.rediscovering.Store(!first)
	a.client.dropEarly()

	found, err := a.client.find(ctx, first)
	if first && err == nil && found.Code == wire.None {
		a.client.dialEarly(found.Node)
	}
	return found, err
}

// socket returns the open socket to a node, and whether it was used before.
func (a *connection) socket(ctx context.Context, node int32, epoch uint64) (c socket, used bool, err error) {
	addr := a.client.Addr(node)
	a.mu.Lock()
	if a.conn.Conn != nil && a.conn.Addr() == addr && a.epoch == epoch {
		defer a.mu.Unlock()
		return a.conn, true, nil
	}
	a.drop()
	a.mu.Unlock()

	c, err = a.client.dial(ctx, node, a.timeout)
	if err != nil {
		return c, false, err
	}
	return c, false, a.keep(c, epoch)
}

// keep makes c the socket for later requests, unless the connection was cut.
func (a *connection) keep(c socket, epoch uint64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.epoch != epoch {
		c.Close()
		return conn.ErrCut
	}
	a.conn = c
	return nil
}

// hungUp reports whether the broker closed the connection, in which case
// reconnecting may work.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
