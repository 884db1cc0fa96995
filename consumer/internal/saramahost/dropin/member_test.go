package dropin

import (
	"context"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/strategy"
)

// A testMember is an eager member with automatic commits, but only when a session
// ends or a partition is revoked. The journal shows its commits.
type testMember struct {
	Member
	Commits    *parttest.Loop
	Generation int32

	rig *parttest.Rig
}

// newTestMember returns a member without partitions.
func newTestMember(r *parttest.Rig, newDispatcher func(*partition.Worker) partition.Dispatcher) *testMember {
	options := r.TableOptions()
	options.ManualCommits = true
	options.NewDispatcher = newDispatcher
	table := partition.NewTable(options)

	reporter := &commit.Reporter{
		Problems: &r.Problems, StalledAfter: time.Hour, Returned: func(commit.Result) {},
		Failed: func(err *callbacks.CommitError) { r.Notef("reported %d", len(err.Failed)) },
	}

	m := &testMember{Commits: &parttest.Loop{Journal: r.Journal}, Generation: 1, rig: r}
	m.Member = Member{
		Loop: m, Table: table, Committer: commit.New(m.Commits, table, reporter, r.Shutdown, false),
		Shutdown: r.Shutdown, Problems: &r.Problems, Log: r.Log,
		Starts: starts.New(starts.Options{Start: callbacks.Start{From: callbacks.FromEarliest}}),
		Eager:  true, AutoCommit: true, Start: callbacks.Start{From: callbacks.FromEarliest},
		CommitInterval: time.Hour, RevokeTimeout: time.Minute, SlowCall: time.Minute,
		Enter:         func(f func() error) error { return f() },
		CommitContext: func(ctx context.Context) (context.Context, func()) { return ctx, func() {} },
		Stuck:         func(p strategy.TopicPartition, _ int64, _ time.Duration) { r.Notef("stuck %d", p.Partition) },
		Returned:      func(strategy.TopicPartition) {},
		Quit:          func(reason string) { r.Notef("quit: %s", reason) },
		Began:         func(strategy.TopicPartition, int64, int32) {},
	}
	return m
}

// Identity implements [Loop].
func (m *testMember) Identity() (memberID string, generation int32) { return "member", m.Generation }

// LossReason implements [Loop].
func (*testMember) LossReason() callbacks.LossReason { return callbacks.LossExpired }

// AwaitNotify implements [Loop].
func (*testMember) AwaitNotify() {}

// SessionCause implements [Loop].
func (*testMember) SessionCause() error { return sarama.ErrRebalanceInProgress }

// Assign gives the member a partition without a commit, and starts its worker.
func (m *testMember) Assign(c callbacks.Callbacks, p strategy.TopicPartition) {
	parts := []strategy.TopicPartition{p}
	m.Table.Track(parts, partition.Offsets{})
	m.Table.Add(parts)

	a := &callbacks.Assignment{Event: m.event(), Added: listed(p)}
	m.rig.Is(c.Assigned(m.Shutdown.Callbacks, a), nil)
	m.Table.SetStarts(parts, partition.Offsets{}, a.End(), a.Resets())
	m.Table.Start(parts)
}

// Revoke stops a partition's worker, and takes the partition from the member.
func (m *testMember) Revoke(c callbacks.Callbacks, p strategy.TopicPartition) {
	ctx, cancel := context.WithTimeout(m.Shutdown.Callbacks, m.RevokeTimeout)
	defer cancel()
	w := m.Table.Worker(p)
	w.Stop()
	<-w.Done()
	m.rig.Is(c.Revoked(ctx, &callbacks.Revocation{Event: m.event(), Removed: listed(p)}), nil)
	m.Table.Remove([]strategy.TopicPartition{p})
}

func (m *testMember) event() callbacks.Event {
	return callbacks.Event{Group: parttest.Group, Member: "member", Generation: m.Generation}
}

func listed(p strategy.TopicPartition) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: p.Topic, Partitions: []int32{p.Partition}}}
}

// A journalHandler writes its calls to the journal.
type journalHandler struct {
	*parttest.Journal
	Consume func(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error
}

// Setup notes the session's claims.
func (h journalHandler) Setup(s sarama.ConsumerGroupSession) error {
	h.Notef("setup %v", s.Claims()[parttest.Topic])
	return nil
}

// ConsumeClaim notes the claim's initial offset, and calls h.Consume.
func (h journalHandler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	h.Notef("claim from %d", c.InitialOffset())
	return h.Consume(s, c)
}

// Cleanup notes the session's claims.
func (h journalHandler) Cleanup(s sarama.ConsumerGroupSession) error {
	h.Notef("cleanup %v", s.Claims()[parttest.Topic])
	return nil
}

func TestOnlyALiveCooperativeSessionFollowsTheGeneration(t *testing.T) {
	for eager, want := range map[bool]int32{true: 1, false: 2} {
		withMember(t, func(r *parttest.Rig, m *testMember) {
			m.Eager = eager
			sessions := &Sessions{member: m.Member, id: Identity{MemberID: "member", Generation: 1}}
			s := sessions.newSessionLocked(r.T.Context(), nil, nil)

			m.Generation = strategy.NoGeneration
			r.Equal(s.GenerationID(), 1)

			m.Generation = 2
			r.Equal(s.ended(), false)
			s.end(sarama.ErrRebalanceInProgress)
			m.Generation = 3

			r.Equal(s.GenerationID(), want)
			r.Equal(s.MemberID(), "member")
			r.Equal(s.ended(), true)
			r.Is(context.Cause(s.Context()), sarama.ErrRebalanceInProgress)
		})
	}
}
