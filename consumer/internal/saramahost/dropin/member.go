package dropin

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/consumer/internal/starts"
	"github.com/assignkit/assignkit/strategy"
)

// A Loop is the part of the member's event loop that sessions use.
type Loop interface {
	Identity() (memberID string, generation int32)
	LossReason() callbacks.LossReason
	AwaitNotify()
	// SessionCause returns the error with which Sarama would cancel a session's
	// context in the member's current state.
	SessionCause() error
}

// A Member holds the parts of a group member that [Sessions] use.
type Member struct {
	Loop      Loop
	Table     *partition.Table
	Starts    *starts.Tracker
	Committer *commit.Committer
	Shutdown  *shutdown.State
	Problems  *readiness.Problems
	Log       *slog.Logger

	Eager         bool // each rebalance revokes all partitions
	BrokerAssigns bool // KIP-848
	AutoCommit    bool
	Start         callbacks.Start

	CommitInterval, RevokeTimeout time.Duration
	// SlowCall is how long Setup or Cleanup may run before the readiness check
	// fails.
	SlowCall time.Duration
	// ChannelRecords is divided among the claims' channels. 0 means no limit.
	ChannelRecords int

	Enter func(func() error) error // calls the application's code
	// CommitContext limits a commit so that OnRevoke still has time to run.
	CommitContext func(context.Context) (ctx context.Context, done func())
	Stuck         func(p strategy.TopicPartition, offset int64, after time.Duration)
	Returned      func(strategy.TopicPartition) // called when a stuck ConsumeClaim returns
	// HandlerRuns is assignment.Manager.HandlerRuns.
	HandlerRuns func(strategy.TopicPartition) (returned func())

	Quit   func(reason string) // leaves the group at once, even as a static member
	GiveUp func(patient bool)  // ends a shutdown that only waits for an unreachable coordinator
	// Began records where the log ended when a claim resolved its start offset.
	Began         func(p strategy.TopicPartition, offset int64, leaderEpoch int32)
	SetSeeds      func(addrs []string)
	TopicProblems func() []error
	Leads         func() bool // reports whether the member is its group's leader
}

// InGroup reports whether the member has a generation.
func (m *Member) InGroup() bool {
	_, generation := m.Loop.Identity()
	return generation != strategy.NoGeneration
}

// revokesAll reports whether a revocation that begins now takes all partitions.
func (m *Member) revokesAll() bool { return m.Eager || m.Shutdown.HasBegun() || !m.InGroup() }

// call runs Setup or Cleanup. If the call takes too long, the readiness check
// fails until it returns.
func (m *Member) call(name string, f func() error) error {
	m.Loop.AwaitNotify() // without partitions, no callback has waited for it
	returned := m.Problems.During(m.SlowCall, fmt.Errorf("consumer: %s has not returned", name))
	defer returned()
	return m.Enter(f)
}

// An Identity is the member's id and generation, as a session reports them.
type Identity struct {
	MemberID   string
	Generation int32
}

// identity returns the session's member id and generation. In a cooperative
// group, both follow the member's current values until the session ends.
func (s *groupSession) identity() *Identity {
	member := &s.parent.member
	id, generation := member.Loop.Identity()
	if !member.Eager && !s.ended() && generation != strategy.NoGeneration {
		s.id.Store(&Identity{id, generation})
	}
	return s.id.Load()
}

func (s *groupSession) MemberID() string    { return s.identity().MemberID }
func (s *groupSession) GenerationID() int32 { return s.identity().Generation }
