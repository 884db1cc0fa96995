package delivery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/consumer/saramagroup"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// These tests run the same handlers on Sarama's ConsumerGroup and on
// saramagroup. The topic has one partition with 10 records, and the group has
// committed offset 4.

type (
	session = sarama.ConsumerGroupSession
	claim   = sarama.ConsumerGroupClaim
)

// A scriptedHandler is a Sarama handler that records its calls. If its consume
// field is nil, ConsumeClaim only waits for the claim to end.
type scriptedHandler struct {
	setup, cleanup  func(session)
	consume         func(session, claim)
	betweenSessions func()
	claimEnded      func()

	mu    sync.Mutex
	notes []string
}

func (h *scriptedHandler) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notes = append(h.notes, fmt.Sprintf(format, args...))
}

func (h *scriptedHandler) transcript() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.notes, "; ")
}

func (h *scriptedHandler) call(name string, f func(session), s session) error {
	// Check the session before recording the call, because a test may stop the
	// member as soon as it sees the call.
	if s.MemberID() == "" || s.GenerationID() < 1 || (s.Context().Err() != nil) != (name == "cleanup") {
		h.note("member %q, generation %d, context %v", s.MemberID(), s.GenerationID(), s.Context().Err())
	}

	h.note("%s %v", name, s.Claims()["orders"])
	if f != nil {
		f(s)
	}
	return nil
}

func (h *scriptedHandler) Setup(s session) error   { return h.call("setup", h.setup, s) }
func (h *scriptedHandler) Cleanup(s session) error { return h.call("cleanup", h.cleanup, s) }

func (h *scriptedHandler) ConsumeClaim(s session, c claim) error {
	from := c.InitialOffset()
	if h.consume != nil {
		h.consume(s, c)
	}
	h.note("claim %s-%d from %d", c.Topic(), c.Partition(), from)

	for range c.Messages() { // discard records until the channel is closed
	}
	if h.claimEnded != nil {
		h.claimEnded()
	}
	return nil
}

// firstMember gives every partition to the member whose id sorts first.
type firstMember struct{ cooperative bool }

func (firstMember) Name() string { return "first" }

func (s firstMember) SupportedProtocols() []sarama.RebalanceProtocol {
	if s.cooperative {
		return []sarama.RebalanceProtocol{sarama.RebalanceProtocolCooperative}
	}
	return []sarama.RebalanceProtocol{sarama.RebalanceProtocolEager}
}

func (s firstMember) Plan(
	members map[string]sarama.ConsumerGroupMemberMetadata, topics map[string][]int32,
) (sarama.BalanceStrategyPlan, error) {
	first := slices.Min(slices.Collect(maps.Keys(members)))
	for id, m := range members {
		if s.cooperative && id != first && len(m.OwnedPartitions) > 0 {
			return sarama.BalanceStrategyPlan{}, nil // the owner must revoke first
		}
	}
	return sarama.BalanceStrategyPlan{first: topics}, nil
}

func (firstMember) AssignmentData(string, map[string][]int32, int32) ([]byte, error) { return nil, nil }

// A comparedGroup is a group whose members all use one implementation.
type comparedGroup struct {
	t             *testing.T
	cluster       *embedded.Cluster
	usesSarama    bool // Sarama's ConsumerGroup instead of saramagroup
	cooperative   bool
	manualCommits bool
}

func (g *comparedGroup) saramaConfig(id string) *sarama.Config {
	conf := g.cluster.Config(id)
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	conf.Consumer.Offsets.AutoCommit.Enable = !g.manualCommits
	conf.Consumer.Offsets.AutoCommit.Interval = time.Hour
	conf.Consumer.Group.Heartbeat.Interval = 20 * time.Millisecond
	conf.Consumer.MaxWaitTime = 20 * time.Millisecond
	return conf
}

// join starts a member. The strategy orders the members by the given id.
func (g *comparedGroup) join(id string, h *scriptedHandler) (leave func()) {
	run, stop := g.newMember(g.saramaConfig(id), h)

	result := make(chan error, 1)
	go func() { result <- run() }()

	leave = sync.OnceFunc(func() {
		stop()
		if err := <-result; err != nil {
			g.t.Errorf("member %s ended with %v, want nil", id, err)
		}
	})
	g.t.Cleanup(leave)
	return leave
}

func (g *comparedGroup) newMember(conf *sarama.Config, h *scriptedHandler) (run func() error, stop func()) {
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{firstMember{cooperative: g.cooperative}}
	newGroup := saramagroup.Options{Logger: slog.New(slog.DiscardHandler)}.NewConsumerGroup
	if g.usesSarama {
		newGroup = sarama.NewConsumerGroup
	}
	group, err := newGroup(g.cluster.Addrs(), "g", conf)
	if err != nil {
		g.t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(context.WithoutCancel(g.t.Context()))
	run = func() error { // the loop of Sarama's example
		defer group.Close()
		for {
			err := group.Consume(ctx, []string{"orders"}, h)
			if ctx.Err() != nil && errors.Is(err, context.Canceled) {
				return nil // Sarama returns this if it is stopped during a join
			}
			if err != nil || ctx.Err() != nil {
				return err
			}
			if h.betweenSessions != nil {
				h.betweenSessions()
			}
		}
	}
	return run, cancel
}

// await waits until the handler's transcript contains text at least the given
// number of times.
func (g *comparedGroup) await(h *scriptedHandler, text string, times int) {
	g.t.Helper()
	defer func() {
		if g.t.Failed() {
			g.t.Log(h.transcript())
		}
	}()
	embeddedtest.Eventually(g.t, text, func() bool { return strings.Count(h.transcript(), text) >= times })
}

func (g *comparedGroup) admin() sarama.ClusterAdmin {
	admin, err := sarama.NewClusterAdmin(g.cluster.Addrs(), g.saramaConfig("admin"))
	if err != nil {
		g.t.Fatal(err)
	}
	g.t.Cleanup(func() { _ = admin.Close() })
	return admin
}

// committed returns the group's offset, followed by its metadata if it has any.
func (g *comparedGroup) committed() string {
	resp, err := g.admin().ListConsumerGroupOffsets("g", map[string][]int32{"orders": {0}})
	if err != nil {
		g.t.Fatal(err)
	}
	block := resp.GetBlock("orders", 0)
	return strings.TrimSpace(fmt.Sprintf("%d %s", block.Offset, finished.Application(block.Metadata)))
}

// forEachImplementation runs a test on both implementations, eager and
// cooperative.
func forEachImplementation(t *testing.T, test func(*testing.T, *comparedGroup)) {
	groups := map[string]*comparedGroup{
		"Sarama eager":            {usesSarama: true},
		"Sarama cooperative":      {usesSarama: true, cooperative: true},
		"saramagroup eager":       {},
		"saramagroup cooperative": {cooperative: true},
	}

	for name, g := range groups {
		run := func(t *testing.T) {
			g.t = t
			g.cluster = startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			offsets := map[string]map[int32]sarama.OffsetAndMetadata{"orders": {0: {Offset: 4, LeaderEpoch: -1}}}
			if _, err := g.admin().AlterConsumerGroupOffsets("g", offsets, nil); err != nil {
				t.Fatal(err)
			}
			test(t, g)
		}

		if !g.usesSarama {
			embeddedtest.RunVirtual(t, name, run)
			continue
		}
		t.Run(name, func(t *testing.T) { // Sarama's own group needs real time
			t.Parallel()
			run(t)
		})
	}
}

func mark(offset int64) func(session) {
	return func(s session) { s.MarkOffset("orders", 0, offset, "") }
}

func reset(offset int64) func(session) {
	return func(s session) { s.ResetOffset("orders", 0, offset, "") }
}

func inTurn(steps ...func(session)) func(session) {
	return func(s session) {
		for _, step := range steps {
			step(s)
		}
	}
}

func onAnotherGoroutine(step func(session)) func(session) {
	return func(s session) {
		var other sync.WaitGroup
		other.Go(func() { step(s) })
		other.Wait()
	}
}

func TestSaramaGroupCommitsAsSaramaDoes(t *testing.T) {
	t.Parallel()
	commit := session.Commit
	tests := map[string]struct {
		setup, claim, cleanup func(session)
		manualCommits         bool
		initial, first        int64 // InitialOffset and the first record
		committed             string
	}{
		"nothing": {initial: 4, first: 4, committed: "4"},

		"mark in Setup":           {setup: mark(7), initial: 7, first: 7, committed: "7"},
		"lower mark in Setup":     {setup: mark(2), initial: 4, first: 4, committed: "4"},
		"reset in Setup":          {setup: reset(2), initial: 2, first: 2, committed: "2"},
		"higher reset in Setup":   {setup: reset(7), initial: 4, first: 4, committed: "4"},
		"mark and reset in Setup": {setup: inTurn(mark(8), reset(6)), initial: 6, first: 6, committed: "6"},
		"Setup's goroutine":       {setup: onAnotherGoroutine(reset(1)), initial: 1, first: 1, committed: "1"},
		"reset, not committed":    {setup: reset(2), manualCommits: true, initial: 2, first: 2, committed: "4"},
		"reset to the oldest": {
			setup: reset(sarama.OffsetOldest), claim: mark(1),
			initial: sarama.OffsetOldest, first: 0, committed: "1",
		},
		"commits in Setup": {
			setup: inTurn(mark(8), commit, reset(3), commit), manualCommits: true,
			initial: 3, first: 3, committed: "3",
		},
		"other partitions": {
			setup: func(s session) {
				s.MarkOffset("orders", 1, 9, "")
				s.ResetOffset("other", 0, 0, "")
			},
			initial: 4, first: 4, committed: "4",
		},

		"mark beyond the log":  {claim: mark(99), initial: 4, first: 4, committed: "99"},
		"reset below a commit": {claim: inTurn(mark(9), commit, reset(5)), initial: 4, first: 4, committed: "5"},
		"mark after a reset": {
			claim:   inTurn(mark(9), commit, reset(1), mark(2), commit),
			initial: 4, first: 4, committed: "2",
		},
		"claim's goroutine": {
			claim: onAnotherGoroutine(inTurn(mark(6), commit)), manualCommits: true,
			initial: 4, first: 4, committed: "6",
		},
		"message with metadata": {
			claim:   func(s session) { s.MarkMessage(&sarama.ConsumerMessage{Topic: "orders", Offset: 5}, "note") },
			initial: 4, first: 4, committed: "6 note",
		},

		"mark in Cleanup":      {cleanup: mark(8), initial: 4, first: 4, committed: "8"},
		"no commit in Cleanup": {cleanup: mark(8), manualCommits: true, initial: 4, first: 4, committed: "4"},
		"reset in Cleanup": {
			claim: inTurn(mark(9), commit), cleanup: reset(0),
			initial: 4, first: 4, committed: "0",
		},
		"commit in Cleanup": {
			cleanup: onAnotherGoroutine(inTurn(mark(8), commit)), manualCommits: true,
			initial: 4, first: 4, committed: "8",
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachImplementation(t, func(t *testing.T, g *comparedGroup) {
				g.manualCommits = test.manualCommits
				h := &scriptedHandler{setup: test.setup, cleanup: test.cleanup}
				h.consume = func(s session, c claim) {
					h.note("end %d", c.HighWaterMarkOffset())
					h.note("first %d", (<-c.Messages()).Offset)
					if test.claim != nil {
						test.claim(s)
					}
				}

				leave := g.join("a", h)
				g.await(h, "claim", 1)
				leave()

				want := fmt.Sprintf("setup [0]; end 10; first %d; claim orders-0 from %d; cleanup [0]",
					test.first, test.initial)
				if got := h.transcript(); got != want {
					t.Errorf("calls = %q, want %q", got, want)
				}
				if got := g.committed(); got != test.committed {
					t.Errorf("committed offset = %q, want %q", got, test.committed)
				}
			})
		})
	}
}

func TestSaramaGroupRebalancesAsSaramaDoes(t *testing.T) {
	t.Parallel()
	forEachImplementation(t, func(t *testing.T, g *comparedGroup) {
		// As in Sarama's example, each Setup closes a channel that is replaced
		// between sessions. It also marks an offset in the old sessions, which
		// must have no effect.
		ready := make(chan bool)
		var sessions []session
		owner := &scriptedHandler{betweenSessions: func() { ready = make(chan bool) }}
		owner.setup = func(s session) {
			close(ready)
			for _, old := range sessions {
				old.MarkOffset("orders", 0, 9, "")
				if old.GenerationID() >= s.GenerationID() {
					owner.note("an old session has generation %d", old.GenerationID())
				}
			}
			sessions = append(sessions, s)
		}

		// In a cooperative group, Setup runs before the partition is assigned.
		wantEmptySetup := g.cooperative
		newcomer := &scriptedHandler{}
		if wantEmptySetup {
			// Keep the owner from starting the second rebalance round before
			// the newcomer has finished the first. Without this wait, the
			// newcomer would miss its empty assignment.
			joined, done := context.WithCancel(t.Context())
			newcomer.setup = func(session) { done() }
			owner.claimEnded = func() { <-joined.Done() }
		}

		// The newcomer sorts first, so it takes the partition.
		ownerLeaves := g.join("b", owner)
		g.await(owner, "claim", 1)
		newcomerLeaves := g.join("a", newcomer)
		g.await(newcomer, "claim", 1)
		if got := newcomer.transcript(); strings.HasPrefix(got, "setup []") != wantEmptySetup {
			t.Errorf("the newcomer's calls = %q, want an empty Setup first: %t", got, wantEmptySetup)
		}

		// An eager owner has an empty session before the partition returns.
		calls := []string{"setup [0]", "claim orders-0 from 4", "claim orders-0 from 4", "cleanup [0]"}
		if !g.cooperative {
			g.await(owner, "setup []", 1)
			calls = slices.Insert(calls, 2, "cleanup [0]", "setup []", "cleanup []", "setup [0]")
		}
		newcomerLeaves()
		g.await(owner, "claim", 2)
		ownerLeaves()

		if got, want := owner.transcript(), strings.Join(calls, "; "); got != want {
			t.Errorf("the owner's calls = %q, want %q", got, want)
		}
		if got := g.committed(); got != "4" {
			t.Errorf("committed offset = %q, want %q", got, "4")
		}
	})
}

func TestSaramaGroupGivesAnIdleMemberASessionAsSaramaDoes(t *testing.T) {
	t.Parallel()
	forEachImplementation(t, func(t *testing.T, g *comparedGroup) {
		busy, idle := &scriptedHandler{}, &scriptedHandler{}
		g.join("a", busy)
		g.await(busy, "claim", 1)

		leave := g.join("b", idle)
		g.await(idle, "setup", 1)
		leave()

		if got, want := idle.transcript(), "setup []; cleanup []"; got != want {
			t.Errorf("the idle member's calls = %q, want %q", got, want)
		}
	})
}
