// Package sessiontest gives the tests of sessions a member whose rebalances the
// test performs. It builds on package parttest.
package sessiontest

import (
	"context"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/strategy"
)

// A Member is an eager member with automatic commits, but only when a session
// ends or a partition is revoked. The journal shows its commits.
type Member struct {
	session.Member
	Commits    *parttest.Loop
	Generation int32

	rig *parttest.Rig
}

// New returns a member without partitions.
func New(r *parttest.Rig, newDispatcher func(*partition.Worker) partition.Dispatcher) *Member {
	options := r.TableOptions()
	options.ManualCommits = true
	options.NewDispatcher = newDispatcher
	table := partition.NewTable(options)

	reporter := &commit.Reporter{
		Problems: &r.Problems, StalledAfter: time.Hour, Returned: func(commit.Result) {},
		Failed: func(err *callbacks.CommitError) { r.Notef("reported %d", len(err.Failed)) },
	}

	m := &Member{Commits: &parttest.Loop{Journal: r.Journal}, Generation: 1, rig: r}
	m.Member = session.Member{
		Loop: m, Table: table, Committer: commit.New(m.Commits, table, reporter, r.Shutdown, false),
		Shutdown: r.Shutdown, Problems: &r.Problems, Log: r.Log,
		Starts: starts.New(starts.Options{Start: callbacks.Start{From: callbacks.FromEarliest}}),
		Eager:  true, AutoCommit: true, Start: callbacks.Start{From: callbacks.FromEarliest},
		CommitInterval: time.Hour, RevokeTimeout: time.Minute, SlowCall: time.Minute,
		Enter:         func(f func() error) error { return f() },
		CommitContext: func(ctx context.Context) (context.Context, func()) { return ctx, func() {} },
		Stuck:         func(p strategy.TopicPartition, _ int64, _ time.Duration) { r.Notef("stuck %d", p.Partition) },
		Returned:      func(strategy.TopicPartition) {},
	}
	return m
}

// Identity implements [session.Loop].
func (m *Member) Identity() (memberID string, generation int32) { return "member", m.Generation }

// LossReason implements [session.Loop].
func (*Member) LossReason() callbacks.LossReason { return callbacks.LossExpired }

// AwaitNotify implements [session.Loop].
func (*Member) AwaitNotify() {}

// SessionCause implements [session.Loop].
func (*Member) SessionCause() error { return sarama.ErrRebalanceInProgress }

// Assign gives the member a partition without a commit, and starts its worker.
func (m *Member) Assign(c callbacks.Callbacks, p strategy.TopicPartition) {
	parts := []strategy.TopicPartition{p}
	m.Table.Track(parts, partition.Offsets{})
	m.Table.Add(parts)

	a := &callbacks.Assignment{Event: m.event(), Added: listed(p)}
	m.rig.Is(c.Assigned(m.Shutdown.Callbacks, a), nil)
	m.Table.SetStarts(parts, partition.Offsets{}, a.End(), a.Resets())
	m.Table.Start(parts)
}

// Revoke stops a partition's worker, and takes the partition from the member.
func (m *Member) Revoke(c callbacks.Callbacks, p strategy.TopicPartition) {
	ctx, cancel := context.WithTimeout(m.Shutdown.Callbacks, m.RevokeTimeout)
	defer cancel()
	w := m.Table.Worker(p)
	w.Stop()
	<-w.Done()
	m.rig.Is(c.Revoked(ctx, &callbacks.Revocation{Event: m.event(), Removed: listed(p)}), nil)
	m.Table.Remove([]strategy.TopicPartition{p})
}

func (m *Member) event() callbacks.Event {
	return callbacks.Event{Group: parttest.Group, Member: "member", Generation: m.Generation}
}

func listed(p strategy.TopicPartition) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
}

// A Handler writes its calls to the journal.
type Handler struct {
	*parttest.Journal
	Consume func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error
}

// Setup notes the session's claims.
func (h Handler) Setup(s sarama.ConsumerGroupSession) error {
	h.Notef("setup %v", s.Claims()[parttest.Topic])
	return nil
}

// ConsumeClaim notes the claim's initial offset, and calls h.Consume.
func (h Handler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	h.Notef("claim from %d", c.InitialOffset())
	return h.Consume(s, c)
}

// Cleanup notes the session's claims.
func (h Handler) Cleanup(s sarama.ConsumerGroupSession) error {
	h.Notef("cleanup %v", s.Claims()[parttest.Topic])
	return nil
}
