package saramagroup_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/finished"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

// sessionComparisons compares what a session's marks commit, and which sessions
// a rebalance starts. Each case runs with an eager and a cooperative strategy.
func sessionComparisons() map[string]comparison {
	all := map[string]comparison{}
	for protocol, cooperative := range map[string]bool{"eager": false, "cooperative": true} {
		cases := map[string]comparison{
			"a rebalance": rebalanceComparison(cooperative), "an idle member": idleComparison,
		}
		for name, c := range offsetCases {
			cases[name] = c.comparison()
		}

		for name, c := range cases {
			c.config = func(c *sarama.Config) {
				c.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{firstMember{cooperative}}
			}
			c.but = []string{"hand-over", "consumer", "assignors"} // these modes choose the protocol themselves
			all[name+", "+protocol] = c
		}
	}
	return all
}

// An offsetCase runs steps in one session, after the group has committed offset
// 4.
type offsetCase struct {
	setup, claim, cleanup step
	manualCommits         bool
	initial, first        int64  // InitialOffset and the first record
	committed             string // the offset, and its metadata if it has any
}

var offsetCases = map[string]offsetCase{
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
		setup: func(s session, topic string) {
			s.MarkOffset(topic, 1, 9, "")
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
		claim: func(s session, topic string) {
			s.MarkMessage(&sarama.ConsumerMessage{Topic: topic, Offset: 5}, "note")
		},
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

func (o offsetCase) comparison() comparison {
	play := func(r *rig, h *handler) {
		r.commitEarlier(4)
		withStrategy := r.adjust
		r.adjust = func(c *sarama.Config) {
			withStrategy(c)
			c.Consumer.Offsets.AutoCommit.Enable = !o.manualCommits
		}
		h.setup = func(s session) error { return o.setup.run(s, r.name) }
		h.cleanup = func(s session) error { return o.cleanup.run(s, r.name) }
		h.consume = func(s session, c claim) error {
			h.note("end %d", c.HighWaterMarkOffset())
			h.take(c)
			err := o.claim.run(s, r.name)
			h.note("done")
			return errors.Join(err, drain(c))
		}

		leave := r.runExample("a", h)
		r.await(h, "done", 1)
		leave()

		h.note("committed %s", r.committedWithMetadata())
	}
	const calls = "setup [0]; claim from %d; end 10; got %d; done; cleanup [0]; committed %s"
	return comparison{play: play, want: fmt.Sprintf(calls, o.initial, o.first, o.committed)}
}

func (r *rig) committedWithMetadata() string {
	response, err := r.admin().ListConsumerGroupOffsets(r.name, map[string][]int32{r.name: {0}})
	r.must(err)
	block := response.GetBlock(r.name, 0)
	return strings.TrimSpace(fmt.Sprintf("%d %s", block.Offset, finished.Application(block.Metadata)))
}

// A step acts on partition 0 of a topic.
type step func(s session, topic string)

// run does nothing for a nil step. It returns nil, for a handler to return.
func (f step) run(s session, topic string) error {
	if f != nil {
		f(s, topic)
	}
	return nil
}

func commit(s session, _ string) { s.Commit() }

func mark(offset int64) step {
	return func(s session, topic string) { s.MarkOffset(topic, 0, offset, "") }
}

func reset(offset int64) step {
	return func(s session, topic string) { s.ResetOffset(topic, 0, offset, "") }
}

func inTurn(steps ...step) step {
	return func(s session, topic string) {
		for _, f := range steps {
			f(s, topic)
		}
	}
}

func onAnotherGoroutine(f step) step {
	return func(s session, topic string) {
		var other sync.WaitGroup
		other.Go(func() { f(s, topic) })
		other.Wait()
	}
}

// rebalanceComparison moves the partition to a newcomer and back.
func rebalanceComparison(cooperative bool) comparison {
	play := func(r *rig, owner *handler) {
		r.commitEarlier(4)

		// Each Setup marks an offset in the old sessions. That must do nothing.
		var sessions []session
		owner.setup = func(s session) error {
			for _, old := range sessions {
				old.MarkOffset(r.name, 0, 9, "")
				if old.GenerationID() >= s.GenerationID() {
					owner.note("an old session has generation %d", old.GenerationID())
				}
			}
			sessions = append(sessions, s)
			return nil
		}

		// In a cooperative group, Setup runs before the partition is assigned.
		newcomer := &handler{}
		if cooperative {
			// Keep the owner from starting the second rebalance round before
			// the newcomer has finished the first. Without this wait, the
			// newcomer would miss its empty assignment.
			joined, done := context.WithCancel(r.Context())
			newcomer.setup = func(session) error {
				done()
				return nil
			}
			owner.consume = func(_ session, c claim) error {
				err := drain(c)
				<-joined.Done()
				return err
			}
		}

		// The newcomer sorts first, so it takes the partition.
		ownerLeaves := r.runExample("b", owner)
		r.await(owner, "claim", 1)
		newcomerLeaves := r.runExample("a", newcomer)
		r.await(newcomer, "claim", 1)
		r.equal("the newcomer's first Setup is empty", strings.HasPrefix(newcomer.String(), "setup []"), cooperative)

		if !cooperative {
			r.await(owner, "setup []", 1)
		}
		newcomerLeaves()
		r.await(owner, "claim", 2)
		ownerLeaves()

		owner.note("committed %s", r.committedWithMetadata())
	}

	// An eager owner has an empty session before the partition returns.
	between := "cleanup [0]; again; setup []; cleanup []; again; setup [0]; "
	if cooperative {
		between = ""
	}
	want := "setup [0]; claim from 4; " + between + "claim from 4; cleanup [0]; committed 4"
	return comparison{play: play, want: want}
}

var idleComparison = comparison{
	play: func(r *rig, idle *handler) {
		busy := &handler{}
		r.runExample("a", busy)
		r.await(busy, "claim", 1)

		leave := r.runExample("b", idle)
		r.await(idle, "setup", 1)
		leave()
	},
	want: "setup []; cleanup []",
}

// runExample runs the loop of Sarama's example, and notes "again" between its
// sessions. The example needs exactly one Setup for each call of Consume. The
// returned function cancels the loop, and waits until it has closed the group.
func (r *rig) runExample(id string, h *handler) (leave func()) {
	g := r.group(id)
	m := membertest.New(r.T, id)
	m.Go(func(ctx context.Context) error {
		defer g.Close()
		for {
			err := g.Consume(ctx, []string{r.name}, checkedHandler{h, r.name})
			if ctx.Err() != nil && errors.Is(err, context.Canceled) {
				return nil // Sarama returns this if it is stopped during a join
			}
			if err != nil || ctx.Err() != nil {
				return err
			}
			h.note("again")
		}
	})
	leave = func() { m.Finish(m.Cancel) }
	r.Cleanup(leave)
	return leave
}

// A checkedHandler also notes what is wrong with a session or a claim. It does
// so before the handler notes the call, at which a test may stop the member.
type checkedHandler struct {
	*handler
	topic string
}

func (h checkedHandler) check(s session, wantEnded bool) {
	if s.MemberID() == "" || s.GenerationID() < 1 || (s.Context().Err() != nil) != wantEnded {
		h.note("member %q, generation %d, context %v", s.MemberID(), s.GenerationID(), s.Context().Err())
	}
}

func (h checkedHandler) Setup(s session) error {
	h.check(s, false)
	return h.handler.Setup(s)
}

func (h checkedHandler) Cleanup(s session) error {
	h.check(s, true)
	return h.handler.Cleanup(s)
}

func (h checkedHandler) ConsumeClaim(s session, c claim) error {
	if c.Topic() != h.topic || c.Partition() != 0 {
		h.note("claim of %s-%d", c.Topic(), c.Partition())
	}
	return h.handler.ConsumeClaim(s, c)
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
