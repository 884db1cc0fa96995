package conn

import (
	"context"
	"time"

	"github.com/IBM/sarama"
)

// An Asker is a [Hedger] for Sarama's requests.
type Asker struct {
	Hedger[*Conn]
	patience time.Duration
}

// NewAsker returns one that is not connected. It connects as conf says, and
// waits at most patience for each response.
func NewAsker(conf *sarama.Config, patience time.Duration) *Asker {
	a := &Asker{patience: patience}
	a.Open = func(ctx context.Context, addr string) (*Conn, error) {
		return Open(ctx, conf, addr, patience, patience)
	}
	return a
}

// Ask is [Hedge] for a function that uses a connected broker.
func Ask[T any](ctx context.Context, a *Asker, addrs []string, ask func(*sarama.Broker) (T, error)) (T, error) {
	return Hedge(ctx, &a.Hedger, addrs, func(ctx context.Context, c *Conn) (T, error) {
		return Call(ctx, c, a.patience, ask)
	})
}

// Call is [Do] that cuts the connection when ctx ends or timeout has passed.
func Call[T any](ctx context.Context, c *Conn, timeout time.Duration, send func(*sarama.Broker) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, timeout, Silence(timeout))
	defer cancel()
	stop := context.AfterFunc(ctx, c.Cut)
	answer, err := Do(c, send)
	if !stop() {
		err = context.Cause(ctx) // even with a response, since the connection is cut
	}
	return answer, err
}

// Addr returns the address of the broker that answered last, or "" if that
// connection is closed.
func (a *Asker) Addr() string {
	if a.kept == nil {
		return ""
	}
	return a.kept.Addr()
}
