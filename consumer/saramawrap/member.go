package saramawrap

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/resume"
	"github.com/assignkit/assignkit/strategy"
)

// A member holds the state that outlives a session. A member's sessions run one
// after another, so Setup and Cleanup need no lock for it.
type member struct {
	brokers   brokers
	callbacks callbacks.Callbacks // nil if the application has none
	meter     *meter
	log       *slog.Logger
	failover  time.Duration   // how long to wait for a new coordinator
	open      context.Context // ends when Close is called

	// deferred has the starts that the last session has taken back; see
	// [uncheckedStart]. The next session with callbacks empties it.
	deferred map[strategy.TopicPartition]uncheckedStart

	// These fields serve sarama.OffsetNewest; see [resumingSession]. Claims use
	// them concurrently.
	evidence  resume.Evidence // whether the program resumes in a topic
	marked    sync.Map        // the set of topics that have had a mark under AutoCommit
	lookups   *lookups        // of the running session
	mustCheck atomic.Bool     // an offset was before its log, so endSetup checks all of them
}

func (o *Options) newMember(open context.Context, all *assignors, seen *lookups) *member {
	b := all.brokers
	m := &member{
		brokers: b, meter: all.meter, log: o.logger(b.group), failover: defaultFailover, open: open, lookups: seen,
	}
	m.evidence.AutoCommit = b.client.Config().Consumer.Offsets.AutoCommit.Enable
	m.evidence.Library = b.attached
	if o.Callbacks != nil {
		// Timeout contains panics, enforces deadlines, and keeps the calls in
		// order.
		m.callbacks = m.meter.timed(callbacks.Log(callbacks.Timeout(o.Callbacks, 0), o.Logger))
	}
	return m
}

func (o *Options) logger(groupID string) *slog.Logger {
	return cmp.Or(o.Logger, slog.Default()).With("group", groupID)
}

func (o *Options) warnOfOnPrepare(groupID string) {
	if callbacks.PreparerOf(o.Callbacks) != nil {
		o.logger(groupID).Warn("OnPrepare will not be called", "fix", "use package saramagroup with HandOver")
	}
}

// untilClosed returns a context that Close ends too.
func (m *member) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(m.open, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}
