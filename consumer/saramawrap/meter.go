package saramawrap

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/record"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/strategy"
)

// A meter follows the rebalances of a member, or of an attachment's members,
// for [Options.Metrics]. It is safe for concurrent use.
type meter struct {
	recorder record.Recorder // nil without metrics
	log      *slog.Logger

	// cause and began describe the rebalance that is under way, and end resets
	// them. Several calls may report one rebalance, and the first one counts.
	mu         sync.Mutex
	cause      rejoin.Cause // why it began
	began      time.Time    // zero until it has begun
	generation int32        // of the last rebalance; 0 before the first
	checks     int          // counts the calls of checkReplaced, to spot outdated responses
	replaced   bool         // the broker assigns the group, and ignores the assignor
}

// request notes a request for a rebalance, which may begin much later.
func (m *meter) request(cause rejoin.Cause, reason string) {
	m.log.Info("asking for a rebalance", "reason", reason)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cause = cmp.Or(m.cause, cause)
}

// begin notes that a rebalance has begun, unless that is known already.
func (m *meter) begin(cause rejoin.Cause) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.cause = cmp.Or(m.cause, cause)
	m.began = cmp.Or(m.began, time.Now())
}

// sessionCauses maps the errors that end a session for a rebalance to the cause
// of that rebalance.
var sessionCauses = map[error]rejoin.Cause{
	sarama.ErrRebalanceInProgress:          rejoin.GroupRebalances,
	sarama.ErrUnknownMemberId:              rejoin.UnknownMember,
	sarama.ErrIllegalGeneration:            rejoin.OtherGeneration,
	sarama.ErrSessionPartitionCountChanged: rejoin.TopicsChanged,
}

// watch begins a rebalance when a session's context ends for one.
func (m *meter) watch(session context.Context) {
	context.AfterFunc(session, func() {
		for err, cause := range sessionCauses {
			if errors.Is(context.Cause(session), err) {
				m.begin(cause)
			}
		}
	})
}

// end records the cause and duration of the rebalance that has led to a
// generation. A follower that joins a stable group gets the same generation
// again, which is no rebalance.
func (m *meter) end(generation int32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.generation == 0 {
		m.cause = rejoin.FirstJoin
	}

	// An unknown cause is recorded as Asked, whose label is "other".
	if m.recorder != nil && generation != m.generation {
		m.recorder.Rebalanced(string(cmp.Or(m.cause, rejoin.Asked)), time.Since(cmp.Or(m.began, time.Now())))
	}
	m.cause, m.began = "", time.Time{}
	m.generation = generation
}

// checkReplaced updates the metric that says whether the broker assigns the
// group, as it does once a member uses the consumer protocol (KIP-848). If
// mayBe is false, the caller knows that the broker does not.
//
// Sarama does not say who has computed an assignment. But DescribeGroups knows
// only classic groups, and reports any other group as dead.
func (m *meter) checkReplaced(b brokers, mayBe bool) {
	if m.recorder == nil {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.checks++
	check := m.checks
	if !mayBe {
		m.setReplacedLocked(false)
		return
	}

	// Ask in the background, so that a metric does not delay the session.
	go func() {
		state, err := b.groupState(context.Background()) // Sarama's timeouts end it
		m.mu.Lock()
		defer m.mu.Unlock()
		switch {
		// A later assignment has made the response outdated, or the group has
		// closed.
		case check != m.checks, errors.Is(err, sarama.ErrClosedClient):
		case err != nil:
			m.log.Warn("describing the group failed; assignor_replaced keeps its value", "error", err)
		default:
			m.setReplacedLocked(state == "Dead")
		}
	}()
}

func (m *meter) setReplacedLocked(replaced bool) {
	if replaced && !m.replaced {
		m.log.Warn("the broker assigns the group and ignores the configured assignor, " +
			"because a member uses group.protocol=consumer (KIP-848)")
	}
	m.replaced = replaced
	m.recorder.Replaced(replaced)
}

// timed returns callbacks that call c, and record each call's duration and
// result.
func (m *meter) timed(c callbacks.Callbacks) callbacks.Callbacks {
	if m.recorder == nil {
		return c
	}

	call := func(name string, partitions []strategy.TopicPartitions, f func() error) error {
		began, n := time.Now(), strategy.Count(partitions)
		err := f()
		m.recorder.CallbackReturned(name, n, time.Since(began), err)
		return err
	}
	return callbacks.Funcs{
		OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			return call("assign", a.Added, func() error { return c.Assigned(ctx, a) })
		},
		OnRevoke: func(ctx context.Context, r *callbacks.Revocation) error {
			return call("revoke", r.Removed, func() error { return c.Revoked(ctx, r) })
		},
		OnLost: func(ctx context.Context, l *callbacks.Loss) error {
			return call("lost", l.Removed, func() error { return c.Lost(ctx, l) })
		},
	}
}
