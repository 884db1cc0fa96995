package groupclient

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/conn"
)

// The times before the first and each further lookup during a dial.
const (
	recheckAfter    = time.Second
	recheckInterval = 500 * time.Millisecond
)

// untilFailover returns the context for a dial to the coordinator. It ends once
// the brokers name another address. Kafka names a vanished host for some seconds,
// and a dial to that host would use up the session.
func (l *Client) untilFailover(ctx context.Context, addr string) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		if next := l.awaitFailover(ctx, addr); next != "" {
			cancel(fmt.Errorf("the coordinator has moved to %s", next))
		}
	})
	return ctx, func() {
		cancel(nil)
		watching.Wait()
	}
}

// awaitFailover returns the coordinator's address once it differs from addr. It
// returns "" if ctx ends, or if no other broker responds.
func (l *Client) awaitFailover(ctx context.Context, addr string) string {
	asker, release := l.asker(false)
	defer release()
	for delay := recheckAfter; wait.Sleep(ctx, delay); delay = recheckInterval {
		others := slices.DeleteFunc(l.cfg.Brokers.Addrs(), func(a string) bool { return a == addr })
		found, err := conn.Hedge(ctx, asker, others, l.findAt)
		if err != nil {
			return ""
		}
		if found.ErrorCode == 0 && addrOf(found) != addr {
			return addrOf(found)
		}
	}
	return ""
}
