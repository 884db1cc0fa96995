package transport

import (
	"context"
	"fmt"
	"net"
)

// Stream gives the connection to another Kafka client, which must use neither
// TLS nor SASL itself. That client must write each request in one call, and
// only after it has read the previous response. Sarama does so if
// Net.MaxOpenRequests is 1. Do not use c afterwards.
func (c *Conn) Stream() net.Conn { return stream{c.socket, c} }

type stream struct {
	net.Conn
	owner *Conn
}

// Write renews the SASL session first, if that is due.
func (s stream) Write(request []byte) (int, error) {
	err := s.owner.reauthenticate(context.Background())
	if err != nil {
		s.owner.Close() // the exchange may have stopped halfway
		return 0, fmt.Errorf("re-authenticating with broker %s: %w", s.owner.addr, err)
	}
	return s.Conn.Write(request)
}

func (s stream) Close() error {
	s.owner.Close()
	return nil
}
