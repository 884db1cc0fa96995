package groupclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/internal/wait"
)

func (c *Client) newTimeout() *conn.Timeout {
	return &conn.Timeout{Min: firstTimeout, Max: c.cfg.Request}
}

// dial connects to a coordinator.
func (c *Client) dial(ctx context.Context, node int32, timeout *conn.Timeout) (socket, error) {
	addr := c.Addr(node)
	if addr == "" {
		return socket{}, fmt.Errorf("group client: the address of broker %d is not known", node)
	}

	var accepted atomic.Bool
	if c.rediscovering.Load() {
		var stop func()
		ctx, stop = c.untilFailover(ctx, addr, &accepted)
		defer stop()
	}

	opened, err := c.open(ctx, addr, timeout.Get(), func() { accepted.Store(true) })
	if err != nil {
		timeout.Observe(0, err)
		return socket{}, err
	}

	c.rediscovering.Store(false)
	c.tried.Store(addr)
	c.reached.Store(addr)
	c.byID.Store(opened.Version(kmsg.OffsetCommit) >= firstByID)
	return socket{opened}, nil
}

// open connects to an address. It allows Config.Request for authentication, in
// addition to the dial timeout.
func (c *Client) open(
	ctx context.Context, addr string, firstByte time.Duration, accepted func(),
) (*transport.Conn, error) {
	limit := c.cfg.Sarama.Net.DialTimeout + c.cfg.Request
	ctx, cancel := context.WithTimeoutCause(ctx, limit, conn.Silence(limit))
	defer cancel()
	return transport.DialNotify(ctx, c.cfg.Sarama, addr, firstByte, accepted)
}

// errNoCoordinator is returned, joined with each broker's error, if no broker
// responds to FindCoordinator.
var errNoCoordinator = fmt.Errorf("finding the coordinator failed: %w", sarama.ErrOutOfBrokers)

// asker returns the connection for a lookup. Only a caller's first lookup
// borrows one, because the lender's broker may have named a former coordinator.
func (c *Client) asker(first bool) (asker *transport.Asker, release func()) {
	if first && c.cfg.Borrow != nil {
		return c.cfg.Borrow()
	}
	asker = &transport.Asker{Open: func(ctx context.Context, addr string) (*transport.Conn, error) {
		return c.open(ctx, addr, c.cfg.Request, func() {})
	}}
	return asker, asker.Close
}

// find asks brokers for the coordinator, until one responds.
func (c *Client) find(ctx context.Context, first bool) (wire.FindCoordinatorReply, error) {
	asker, release := c.asker(first)
	defer release()
	resp, err := conn.Hedge(ctx, asker, c.cfg.Brokers.Addrs(), c.findAt)
	switch {
	case err != nil:
		return wire.FindCoordinatorReply{}, errors.Join(errNoCoordinator, err)
	case resp.ErrorCode != 0:
		return wire.FindCoordinatorReply{Code: wire.Code(resp.ErrorCode), Node: -1}, nil
	}

	c.cfg.Brokers.Set(resp.NodeID, addrOf(resp))
	return wire.FindCoordinatorReply{Node: resp.NodeID}, nil
}

func addrOf(found *kmsg.FindCoordinatorResponse) string {
	return net.JoinHostPort(found.Host, strconv.Itoa(int(found.Port)))
}

func (c *Client) findAt(ctx context.Context, broker *transport.Conn) (*kmsg.FindCoordinatorResponse, error) {
	return transport.FindCoordinator(ctx, broker, c.cfg.Group, c.cfg.Request)
}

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

// The times before the first and each further lookup during a dial.
const (
	recheckAfter    = time.Second
	recheckInterval = 500 * time.Millisecond
)

// untilFailover returns the context for a dial to the coordinator. It ends once
// the brokers name another address. Kafka names a vanished host for some
// seconds, and a dial to that host would use up the session.
//
// Once the host has accepted the connection, the address that was tried last no
// longer counts. A stale broker still names the former coordinator, and would
// cancel every slow login at the new one. Any other address counts during a
// dial to the former coordinator, whose host may accept connections and then
// hang.
func (c *Client) untilFailover(
	ctx context.Context, addr string, accepted *atomic.Bool,
) (_ context.Context, stop func()) {
	tried := c.tried.Load()
	former := c.reached.Load() == addr
	isStale := func(named string) bool { return !former && named == tried && accepted.Load() }

	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		if next := c.awaitFailover(ctx, addr, isStale); next != "" {
			c.tried.Store(next)
			cancel(fmt.Errorf("the coordinator has moved to %s", next))
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// awaitFailover returns the coordinator's address once it differs from addr and
// is not stale. It returns "" if ctx ends, or if no other broker responds.
func (c *Client) awaitFailover(ctx context.Context, addr string, isStale func(string) bool) string {
	asker, release := c.asker(false)
	defer release()
	for delay := recheckAfter; wait.Sleep(ctx, delay); delay = recheckInterval {
		others := slices.DeleteFunc(c.cfg.Brokers.Addrs(), func(a string) bool { return a == addr })
		found, err := conn.Hedge(ctx, asker, others, c.findAt)
		if err != nil {
			return ""
		}
		if found.ErrorCode == 0 && addrOf(found) != addr && !isStale(addrOf(found)) {
			return addrOf(found)
		}
	}
	return ""
}
