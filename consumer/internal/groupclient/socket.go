package groupclient

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// A socket is an open connection for the requests of one group protocol.
type socket interface {
	Addr() string
	Cut()   // ends the request that is under way, without waiting
	Close() // waits for it
	// exchange sends a request. A timeout of 0 leaves it to the socket's own.
	exchange(ctx context.Context, r wire.Request, timeout time.Duration) (wire.Reply, error)
}

// A saramaSocket speaks the classic protocol.
type saramaSocket struct {
	*conn.Conn
	cfg *Config
}

func (s saramaSocket) exchange(ctx context.Context, r wire.Request, timeout time.Duration) (wire.Reply, error) {
	send := func(b *sarama.Broker) (wire.Reply, error) { return exchange(b, s.cfg, r) }
	if timeout == 0 {
		return conn.Do(s.Conn, send)
	}
	return conn.Call(ctx, s.Conn, timeout, send)
}

// A kmsgSocket speaks the consumer protocol. Sarama lacks its heartbeat, and the
// version of OffsetCommit that it needs.
type kmsgSocket struct{ *transport.Conn }

func (s kmsgSocket) Cut() { s.Close() }
