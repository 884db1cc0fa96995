package groupclient

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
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
