package transact

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A pinnedDialer keeps Sarama's producer on one cluster. Sarama has no hook for
// a new connection, so the dialer does the handshakes and the check itself.
type pinnedDialer struct {
	pin   *transport.Pin
	watch silenceWatch
	conf  *sarama.Config // dials through the pin

	// bootstrap serves the first dial. That is for a random bootstrap address,
	// so any of them will do.
	bootstrap atomic.Pointer[transport.Conn]
}

// newPinnedDialer returns a dialer with conf's settings, and makes conf use it.
func newPinnedDialer(pin *transport.Pin, watch silenceWatch, conf *sarama.Config) *pinnedDialer {
	own := *conf
	own.Net.Proxy.Enable, own.Net.Proxy.Dialer = true, pin
	d := &pinnedDialer{pin: pin, watch: watch, conf: &own}
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, d
	plain := &conn.SaramaDefaults().Net
	conf.Net.TLS, conf.Net.SASL = plain.TLS, plain.SASL
	return d
}

// Dial implements golang.org/x/net/proxy.Dialer. Shutting the pin's gate
// interrupts it.
func (d *pinnedDialer) Dial(_, addr string) (net.Conn, error) {
	if c := d.bootstrap.Swap(nil); c != nil {
		return watchedConn{c.Stream(), d.watch}, nil
	}
	began := time.Now()
	c, err := transport.Dial(context.Background(), d.conf, addr, d.conf.Net.ReadTimeout)
	d.watch.check(errDialTimedOut, began, err)
	if err != nil {
		return nil, err
	}
	return watchedConn{c.Stream(), d.watch}, nil
}

// ClusterID returns the cluster of the session's first producer. The consumer
// must use the same one.
func (g guard) ClusterID() string { return g.cluster }
