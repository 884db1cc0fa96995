package transact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// grace is how long transactions may fail before the session is not ready. A
// brief failure is normal during a leader election.
const grace = time.Second

// stalledAfter is how long output may wait without a failure before the session
// is not ready.
func (c *Config) stalledAfter() time.Duration {
	return min(c.Timeout, cmp.Or(c.Consumer.StalledAfter, partition.DefaultStalledAfter))
}

// reportFailure passes a transaction's error to the log and to Ready. Any
// rebalance may overtake a transaction, so that counts only if it keeps happening.
func (s *Session) reportFailure(ctx context.Context, partitions int, err error) {
	overtaken := errors.Is(err, sarama.ErrIllegalGeneration) && !s.unfinished
	if overtaken && s.gathered.waited() < s.cfg.stalledAfter() {
		s.log.Debug("a rebalance has overtaken a transaction; retrying", "error", err)
		return
	}
	s.gathered.report(err)
	if s.onlyRenews {
		s.retries.Warn(s.log, "renewing committed offsets failed", "error", err)
	} else if ctx.Err() == nil {
		s.retries.Warn(s.log, "transaction failed; retrying while the member owns the partitions",
			"partitions", partitions, "error", err)
	}
}

// waited returns the time since committing last started or made progress.
func (g *gathered) waited() time.Duration {
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(g.moved)
}

// report records why the current commit attempt failed.
func (g *gathered) report(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lastErr = err
}

// WriteError returns the reason why output cannot be committed. The consumer's
// Ready method reports it.
func (g guard) WriteError() error {
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	switch waited := time.Since(q.moved).Round(time.Millisecond); {
	case q.err != nil:
		return withoutPartitioner(q.err)
	case !slices.ContainsFunc(q.inFlight, q.canCommit):
		return nil
	case q.lastErr != nil && waited > grace:
		return fmt.Errorf("transact: nothing committed for %v: %w", waited, withoutPartitioner(q.lastErr))
	case waited > g.cfg.stalledAfter():
		return fmt.Errorf("transact: nothing committed for %v: a transaction for topics %v is waiting for brokers",
			waited, slices.Sorted(maps.Keys(firstByTopic(q.inFlight))))
	}
	return nil
}

// withoutPartitioner redacts a write's error, unless it is known to come from
// Sarama, a broker or the network. The application's partitioner may quote a key.
func withoutPartitioner(err error) error {
	failure, ok := errors.AsType[*ProduceError](err)
	_, byBroker := errors.AsType[sarama.KError](err)
	_, byNetwork := errors.AsType[*net.OpError](err)
	if !ok || byBroker || byNetwork || transport.KindOf(err) != transport.Other {
		return err
	}

	shown := *failure
	shown.Err = readiness.Redact(failure.Err)
	return &shown
}

// FirstUncommitted returns the first input offset whose output is not committed
// yet. The consumer uses it to compute lag.
func (g guard) FirstUncommitted(at strategy.TopicPartition) (offset int64, ok bool) {
	q := g.gathered
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, parts := range [][]*part{q.inFlight, q.waiting} {
		for _, p := range parts {
			if p.at == at && !p.renewal && q.canCommit(p) {
				return p.first, true
			}
		}
	}
	return 0, false
}

var (
	errDialTimedOut = errors.New("transact: a broker is unreachable")
	errConnTimedOut = errors.New("transact: a broker's connection went silent")

	// silent lists the causes with which a silenceWatch disconnects a producer.
	silent = []error{errDialTimedOut, errConnTimedOut}
)

// A silenceWatch disconnects the whole producer when one of its connections times
// out. Waiting on each of the others in turn would only show that the transaction
// has expired.
type silenceWatch struct {
	gate  *conn.Gate
	limit time.Duration // at least the transaction's timeout
}

// check receives the failure of a dial or a request.
func (w silenceWatch) check(cause error, began time.Time, err error) {
	if errors.Is(err, syscall.ETIMEDOUT) || time.Since(began) >= w.limit {
		w.gate.Shut(fmt.Errorf("%w: %w", cause, err))
	}
}

// explain returns the timeout that has disconnected the producer, or else err.
// The latter would only describe what followed.
func (w silenceWatch) explain(err error) error {
	if cause := w.gate.Cause(); isAny(cause, silent) {
		return cause
	}
	return err
}
