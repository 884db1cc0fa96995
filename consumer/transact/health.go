package transact

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/strategy"
)

// grace is how long transactions may fail before the session is not ready. A
// brief failure is normal during a rebalance.
const grace = time.Second

// report records why the current commit attempt failed.
func (g *gathered) report(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.trouble = err
}

// WriteError returns the reason why output cannot be committed. The consumer's
// Ready method reports it.
func (g guard) WriteError() error {
	limit := min(g.cfg.Timeout, cmp.Or(g.cfg.Consumer.StalledAfter, partition.DefaultStalledAfter))
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	switch waited := time.Since(q.moved).Round(time.Millisecond); {
	case q.err != nil:
		return q.err
	case !slices.ContainsFunc(q.under, q.lives):
		return nil
	case q.trouble != nil && waited > grace:
		return fmt.Errorf("transact: nothing committed for %v: %w", waited, q.trouble)
	case waited > limit:
		return fmt.Errorf("transact: nothing committed for %v: a transaction for topics %v is waiting for brokers",
			waited, slices.Sorted(maps.Keys(firstByTopic(q.under))))
	}
	return nil
}

// FirstUncommitted returns the first input offset whose output is not committed
// yet. The consumer uses it to compute lag.
func (g guard) FirstUncommitted(at strategy.TopicPartition) (offset int64, ok bool) {
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, parts := range [][]*part{q.under, q.waiting} {
		for _, p := range parts {
			if p.at == at && !p.renewal && q.lives(p) {
				return p.first, true
			}
		}
	}
	return 0, false
}
