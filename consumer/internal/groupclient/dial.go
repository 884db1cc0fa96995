package groupclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

func (l *Client) newTimeout() *conn.Timeout {
	return &conn.Timeout{Min: firstTimeout, Max: l.cfg.Request}
}

// dial connects to a coordinator.
func (l *Client) dial(
	ctx context.Context, node int32, timeout *conn.Timeout, readTimeout time.Duration,
) (*conn.Conn, error) {
	return dialNode(ctx, l, node, timeout, func(ctx context.Context, addr string, d time.Duration) (*conn.Conn, error) {
		return l.open(ctx, addr, d, readTimeout)
	})
}

// dialNode calls open with a broker's address and the time for its first response.
func dialNode[C any](
	ctx context.Context, l *Client, node int32, timeout *conn.Timeout,
	open func(context.Context, string, time.Duration) (*C, error),
) (*C, error) {
	addr := l.Addr(node)
	if addr == "" {
		return nil, fmt.Errorf("group client: the address of broker %d is not known", node)
	}
	c, err := open(ctx, addr, timeout.Get())
	if err != nil {
		timeout.Observe(0, err)
	}
	return c, err
}

// limitOpen limits the time for connecting. Authentication has the timeout of a
// request, however long later responses may take.
func (l *Client) limitOpen(ctx context.Context) (context.Context, context.CancelFunc) {
	limit := l.cfg.Sarama.Net.DialTimeout + l.cfg.Request
	return context.WithTimeoutCause(ctx, limit, conn.Silence(limit))
}

// openTransport connects to an address, for the consumer protocol.
func (l *Client) openTransport(ctx context.Context, addr string, firstByte time.Duration) (*transport.Conn, error) {
	ctx, cancel := l.limitOpen(ctx)
	defer cancel()
	return transport.Dial(ctx, l.cfg.Sarama, addr, firstByte)
}

// open connects to an address, for Sarama's requests.
func (l *Client) open(ctx context.Context, addr string, firstByte, readTimeout time.Duration) (*conn.Conn, error) {
	ctx, cancel := l.limitOpen(ctx)
	defer cancel()
	c, err := conn.Open(ctx, l.cfg.Sarama, addr, firstByte, readTimeout)
	if err != nil {
		return nil, conn.ExplainOpen(err, l.cfg.Sarama)
	}
	return c, nil
}

// call sends a request that the coordinator answers without waiting for members.
func call[T any](
	ctx context.Context, c *conn.Conn, timeout *conn.Timeout, send func(*sarama.Broker) (T, error),
) (T, error) {
	began := time.Now()
	answer, err := conn.Call(ctx, c, timeout.Get(), send)
	timeout.Observe(time.Since(began), err)
	return answer, err
}

// errNoCoordinator heads the list of each broker's failure.
var errNoCoordinator = fmt.Errorf("finding the coordinator failed: %w", sarama.ErrOutOfBrokers)

// find asks brokers for the coordinator, until one responds.
func (l *Client) find(ctx context.Context) (wire.FindCoordinatorReply, error) {
	hedger := &conn.Hedger[*conn.Conn]{Open: func(ctx context.Context, addr string) (*conn.Conn, error) {
		return l.open(ctx, addr, l.cfg.Request, l.cfg.Request)
	}}
	defer hedger.Close()
	resp, err := conn.Hedge(ctx, hedger, l.cfg.Brokers.Addrs(), l.findAt)
	switch {
	case err != nil:
		return wire.FindCoordinatorReply{}, errors.Join(errNoCoordinator, err)
	case resp.Err != sarama.ErrNoError:
		return wire.FindCoordinatorReply{Code: wire.Code(resp.Err), Node: -1}, nil
	case resp.Coordinator == nil || resp.Coordinator.ID() < 0:
		return wire.FindCoordinatorReply{Code: wire.CoordinatorNotAvailable, Node: -1}, nil
	}
	node, addr := resp.Coordinator.ID(), resp.Coordinator.Addr()
	l.cfg.Brokers.Set(node, addr)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addrs[node] = addr
	return wire.FindCoordinatorReply{Node: node}, nil
}

func (l *Client) findAt(ctx context.Context, c *conn.Conn) (*sarama.FindCoordinatorResponse, error) {
	resp, err := conn.Call(ctx, c, l.cfg.Request, func(b *sarama.Broker) (*sarama.FindCoordinatorResponse, error) {
		return b.FindCoordinator(&sarama.FindCoordinatorRequest{
			Version: 3, CoordinatorKey: l.cfg.Group, CoordinatorType: sarama.CoordinatorGroup,
		})
	})
	if err != nil {
		return nil, fmt.Errorf("asking broker %s for the coordinator: %w", c.Addr(), conn.Explain(err))
	}
	return resp, nil
}
