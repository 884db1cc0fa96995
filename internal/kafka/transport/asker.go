package transport

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// An Asker caches a broker connection between hedged requests (see
// [conn.Hedge]).
type Asker = conn.Hedger[*Conn]

// NewAsker returns an Asker that connects on demand. Timeout bounds the wait
// for a broker's first response.
func NewAsker(conf *sarama.Config, timeout func() time.Duration) *Asker {
	return &Asker{Open: func(ctx context.Context, addr string) (*Conn, error) {
		return Dial(ctx, conf, addr, timeout())
	}}
}

// Ask is like [conn.Hedge], but opens its own connections and closes them
// before it returns.
func Ask[T any](
	ctx context.Context, conf *sarama.Config, addrs []string, timeout time.Duration,
	send func(context.Context, *Conn) (T, error),
) (T, error) {
	asker := NewAsker(conf, func() time.Duration { return timeout })
	defer asker.Close()
	return conn.Hedge(ctx, asker, addrs, send)
}
