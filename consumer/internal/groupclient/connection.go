package groupclient

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/wait"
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

func newConnection(c *Client, id membership.Lane) *connection {
	return &connection{client: c, id: id, wake: wait.NewSignal(), timeout: c.newTimeout(), stop: func() {}}
}

func (c *connection) add(r membership.Request) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.queue = append(c.queue, r)
	c.wake.Notify()
}

// cut closes the connection without waiting for its requests.
func (c *connection) cut() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.epoch++
	c.queue = nil
	c.stop()
	c.drop()
}

// drop closes the socket. The caller must hold c.mu.
func (c *connection) drop() {
	if c.conn.Conn == nil {
		return
	}
	c.conn.Close()
	c.conn = socket{}
}

func (c *connection) at() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.epoch
}

func (c *connection) run() {
	defer func() {
		c.mu.Lock()
		c.drop()
		c.mu.Unlock()
	}()

	for {
		select {
		case <-c.client.ended.Done():
			return
		case <-c.wake:
		}
		for c.next() {
		}
	}
}

// next sends one request and delivers its result. It returns false if no
// request is queued.
func (c *connection) next() bool {
	c.mu.Lock()
	if len(c.queue) == 0 || c.client.ended.Err() != nil {
		c.mu.Unlock()
		return false
	}
	r, epoch := c.queue[0], c.epoch
	c.queue = c.queue[1:]
	ctx, cancel := context.WithCancel(c.client.ended)
	c.stop = cancel
	c.mu.Unlock()
	defer cancel()

	body, err := c.send(ctx, &r, epoch)
	if r.Body == nil { // Warm only opens the connection; the next request reports any failure
		return true
	}

	d := Delivery{lane: c.id, epoch: epoch, Input: membership.Replied{ID: r.ID, Body: body}}
	if err != nil {
		d.Input = membership.Disconnected{Lane: c.id}
	}

	if !c.finish(epoch, err) {
		return true // the state machine no longer expects the result
	}

	if err != nil {
		c.client.cfg.Logger.Debug("coordinator connection failed", "lane", c.id.String(), "error", err)
	}
	c.client.reportOutcome(r.Body, body, err)
	c.client.deliver(d)
	return true
}

// finish records how a request ended. It returns false if the connection was
// cut or closed meanwhile.
func (c *connection) finish(epoch uint64, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.epoch != epoch || c.client.ended.Err() != nil {
		return false
	}
	if err != nil {
		c.drop()
		c.queue = nil // the disconnection also fails the queued requests
	}
	c.client.noteResult(c.id, err)
	return true
}

// send sends a request and returns the response. If the connection turns out to
// be dead, a request that is safe to repeat is sent again on a new connection.
func (c *connection) send(ctx context.Context, request *membership.Request, epoch uint64) (wire.Reply, error) {
	if c.id == membership.Any {
		if _, ok := request.Body.(wire.FindCoordinator); !ok {
			return nil, errors.New("group client: only FindCoordinator goes to any broker")
		}
		return c.find(ctx)
	}

	for again := false; ; again = true {
		// A request without a body only opens the connection.
		sock, used, err := c.socket(ctx, request.Node, epoch)
		if err != nil || request.Body == nil {
			return nil, err
		}

		var reply wire.Reply
		var resend bool
		switch waits, repeatable := waitsForMembers(request.Body); {
		case !waits:
			reply, err = c.timeout.Timed(func(d time.Duration) (wire.Reply, error) {
				return sock.exchange(ctx, request.Body, d)
			})
			// Brokers close idle connections, and the one for commits can be
			// idle for long.
			resend = !again && used && c.id == membership.Offsets && hungUp(err)
		case !repeatable:
			reply, err = c.exchangeHeld(ctx, sock, request.Body, epoch)
		default:
			reply, err = c.exchangeHedged(ctx, sock, request, epoch)
		}
		if err == nil {
			return reply, nil
		}

		if !resend || ctx.Err() != nil {
			return nil, conn.Explain(err)
		}
		c.mu.Lock()
		c.drop()
		c.mu.Unlock()
	}
}

// find looks up the coordinator for the state machine. A join follows the first
// lookup. A later one means that the coordinator may have moved.
func (c *connection) find(ctx context.Context) (wire.Reply, error) {
	first := !c.lookedUp
	c.lookedUp = true
	c.client.rediscovering.Store(!first)
	c.client.dropEarly()

	found, err := c.client.find(ctx, first)
	if first && err == nil && found.Code == wire.None {
		c.client.dialEarly(found.Node)
	}
	return found, err
}

// socket returns the open socket to a node, and whether it was used before.
func (c *connection) socket(ctx context.Context, node int32, epoch uint64) (sock socket, used bool, err error) {
	addr := c.client.Addr(node)
	c.mu.Lock()
	if c.conn.Conn != nil && c.conn.Addr() == addr && c.epoch == epoch {
		defer c.mu.Unlock()
		return c.conn, true, nil
	}
	c.drop()
	c.mu.Unlock()

	sock, err = c.client.dial(ctx, node, c.timeout)
	if err != nil {
		return sock, false, err
	}
	return sock, false, c.keep(sock, epoch)
}

// keep makes sock the socket for later requests, unless the connection was cut.
func (c *connection) keep(sock socket, epoch uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.epoch != epoch {
		sock.Close()
		return conn.ErrCut
	}
	c.conn = sock
	return nil
}

// hungUp reports whether the broker closed the connection, in which case
// reconnecting may work.
func hungUp(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}
