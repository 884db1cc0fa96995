package transact

import (
	"context"
	"net"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A pinnedDialer keeps Sarama's producer on one cluster. Sarama has no hook for
// a new connection, so the dialer first checks the address on another.
type pinnedDialer struct {
	pin  *transport.Pin
	conf *sarama.Config // dials through the pin
}

func newPinnedDialer(pin *transport.Pin, conf sarama.Config) pinnedDialer {
	conf.Net.Proxy.Enable, conf.Net.Proxy.Dialer = true, pin
	return pinnedDialer{pin, &conf}
}

// Dial implements golang.org/x/net/proxy.Dialer. Shutting the pin's gate
// interrupts it.
func (d pinnedDialer) Dial(network, addr string) (net.Conn, error) {
	probe, err := transport.Dial(context.Background(), d.conf, addr, d.conf.Net.ReadTimeout)
	if err != nil {
		return nil, err
	}
	probe.Close()
	return d.pin.Dial(network, addr)
}

// ClusterID returns the cluster of the session's first producer. The consumer
// must use the same one.
func (g guard) ClusterID() string { return g.cluster }
