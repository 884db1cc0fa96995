package connect

import (
	"errors"
	"net"
	"strings"

	"github.com/IBM/sarama"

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
