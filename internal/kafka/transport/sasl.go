package transport

import (
	"context"
	"net"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// authenticate lets a sarama.Broker perform the SASL exchange on this
// connection. Re-authentication uses the same requests as the first
// authentication.
func (c *Conn) authenticate(ctx context.Context) error {
	lent := &borrowedConn{Conn: c.socket}
	conf := sarama.NewConfig() // a new config has its own metric registry, which broker.Close may safely empty
	conf.Net = c.conf.Net
	conf.ClientID = c.conf.ClientID

	// Sarama gets the open socket from its proxy dialer. That socket already
	// has TLS, if it is enabled.
	conf.Net.TLS.Enable = false
	conf.Net.TLS.Config = nil
	conf.Net.Proxy.Enable = true
	conf.Net.Proxy.Dialer = lent

	// Kafka version 2.2 selects SaslAuthenticate v1, whose response includes
	// the session lifetime.
	conf.Version = sarama.V2_2_0_0
	conf.ApiVersionsRequest = false
	if !c.conf.Version.IsAtLeast(conf.Version) {
		conf.Version = c.conf.Version
	}

	began := time.Now()
	// Wait only until ctx ends, because a token provider may block and takes no
	// context.
	last, err := conn.Within(ctx.Done(), func() ([]byte, error) {
		broker := sarama.NewBroker(c.addr)
		if err := broker.Open(conf); err != nil {
			return nil, err
		}
		// Open authenticates in the background, and Connected waits for the
		// result.
		_, err := broker.Connected()
		_ = broker.Close() // fails only if the broker is already closed
		return lent.response, err
	})
	if err != nil {
		return err
	}

	// Sarama does not export the session's lifetime, so decode its last
	// response again.
	c.reauthAt = time.Time{}
	const header = 8 // size and correlation id
	response := kmsg.SASLAuthenticateResponse{Version: 1}
	if conf.Net.SASL.Version == sarama.SASLHandshakeV1 && len(last) > header &&
		response.ReadFrom(last[header:]) == nil &&
		response.SessionLifetimeMillis > 0 {
		// Re-authenticate before the session expires, as Java's client does.
		// Cap the lifetime so that a huge value cannot overflow a
		// time.Duration.
		lifetime := min(response.SessionLifetimeMillis, (365 * 24 * time.Hour).Milliseconds())
		c.reauthAt = began.Add(time.Duration(lifetime) * time.Millisecond / 100 * 85)
	}
	return nil
}

// reauthenticate renews a SASL session that is about to expire (KIP-368).
func (c *Conn) reauthenticate(ctx context.Context) error {
	if c.reauthAt.IsZero() || !time.Now().After(c.reauthAt) {
		return nil
	}
	return c.authenticate(ctx)
}

// A borrowedConn is a connection that Sarama can use but not close. It records
// the last response, because Sarama does not export the SASL session's
// lifetime.
type borrowedConn struct {
	net.Conn
	response []byte
}

func (c *borrowedConn) Dial(_, _ string) (net.Conn, error) { return c, nil }

func (c *borrowedConn) Close() error { return nil }

func (c *borrowedConn) Write(b []byte) (int, error) {
	c.response = nil
	return c.Conn.Write(b)
}

func (c *borrowedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.response = append(c.response, b[:n]...)
	return n, err
}
