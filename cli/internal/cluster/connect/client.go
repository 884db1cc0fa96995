package connect

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
)

// A Client is a connected [sarama.Client]. It is safe for concurrent use.
type Client struct {
	sarama.Client

	target  *target
	gate    *gate
	addr    string
	cluster *embedded.Cluster // nil for a real cluster
}

var errCut = errors.New("the connections were closed")

// Addrs returns the bootstrap addresses. [sarama.Client.Brokers] lists all
// brokers.
func (c *Client) Addrs() []string {
	if c.cluster != nil {
		return c.cluster.Addrs()
	}
	return c.target.brokers
}

// Cut closes all connections immediately and refuses new ones. This includes
// connections that other clients opened with this client's Config. Requests in
// flight fail. To cancel a command's requests when its context ends:
//
//	defer context.AfterFunc(ctx, client.Cut)()
func (c *Client) Cut() { c.gate.Shut(errCut) }

// Name returns the brokers' addresses, or [Embedded], whose ports differ in each
// run.
func (c *Client) Name() string {
	if c.cluster != nil {
		return Embedded
	}
	return strings.Join(c.Addrs(), ",")
}

// Close closes the client and its connections, and stops the embedded cluster
// if there is one. Later calls do nothing and return [sarama.ErrClosedClient].
func (c *Client) Close() error {
	err := c.Client.Close()
	c.gate.Shut(net.ErrClosed)
	if c.cluster != nil {
		c.cluster.Close()
	}
	return err
}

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

// Use connects to the cluster, calls work, and closes the client. Cancelling
// ctx cuts the connections, and Use then returns the context's error.
func (o *Options) Use(ctx context.Context, warn io.Writer, work func(*Client) error) error {
	client, err := o.Dial(ctx, warn)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }()
	defer context.AfterFunc(ctx, client.Cut)()

	err = work(client)
	return cmp.Or(ctx.Err(), err)
}
