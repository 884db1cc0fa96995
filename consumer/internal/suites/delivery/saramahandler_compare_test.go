package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// These tests run the same handlers on Sarama's own group and on ours. The
// topic has one partition with 10 records, and the group has committed offset 4.

type (
	session = sarama.ConsumerGroupSession
	claim   = sarama.ConsumerGroupClaim
)

// scripted is a Sarama handler that records its calls. If its consume field is
// nil, ConsumeClaim only waits for the claim to end.
type scripted struct {
	setup, cleanup func(session)
	consume        func(session, claim)
	between        func()
	claimEnded     func()

	mu    sync.Mutex
	notes []string
}

func (h *scripted) note(format string, args ...any) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.notes = append(h.notes, fmt.Sprintf(format, args...))
}

func (h *scripted) transcript() string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Join(h.notes, "; ")
}

func (h *scripted) call(name string, f func(session), s session) error {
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

func (h *scripted) Setup(s session) error   { return h.call("setup", h.setup, s) }
func (h *scripted) Cleanup(s session) error { return h.call("cleanup", h.cleanup, s) }

func (h *scripted) ConsumeClaim(s session, c claim) error {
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

// A bench runs a test group, with either Sarama's ConsumerGroup or this
// package's Consumer.
type bench struct {
	t                         *testing.T
	cluster                   *embedded.Cluster
	ours, cooperative, manual bool
}

func (b *bench) config(id string) *sarama.Config {
	conf := b.cluster.Config(id)
	conf.Consumer.Offsets.Initial = sarama.OffsetOldest
	conf.Consumer.Offsets.AutoCommit.Enable, conf.Consumer.Offsets.AutoCommit.Interval = !b.manual, time.Hour
	conf.Consumer.Group.Heartbeat.Interval, conf.Consumer.MaxWaitTime = 20*time.Millisecond, 20*time.Millisecond
	return conf
}

// join starts a member. The range assignor orders the members by the given id.
func (b *bench) join(id string, h *scripted) (leave func()) {
	conf := b.config(id)
	var run func() error
	var stop func() error
	if b.ours {
		cfg := config(b.cluster.Addrs(), "g", "orders")
		cfg.Sarama = conf
		cfg.CommitInterval = time.Hour
		cfg.Assignors = []strategy.Assignor{b.assignor()}
		c, err := consumer.New(cfg)
		if err != nil {
			b.t.Fatal(err)
		}
		run, stop = func() error {
			return consumer.SaramaHandler(h).BetweenSessions(h.between).Run(context.WithoutCancel(b.t.Context()), c)
		}, c.Close
	} else {
		conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{consumer.BalanceStrategy(b.assignor())}
		g, err := sarama.NewConsumerGroup(b.cluster.Addrs(), "g", conf)
		if err != nil {
			b.t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(context.WithoutCancel(b.t.Context()))
		stop = func() error { cancel(); return nil }
		run = func() error { // the loop of Sarama's example
			defer g.Close()
			for {
				err := g.Consume(ctx, []string{"orders"}, h)
				if ctx.Err() != nil && errors.Is(err, context.Canceled) {
					return nil // Sarama returns this if it is stopped during a join
				}
				if err != nil || ctx.Err() != nil {
					return err
				}
				if h.between != nil {
					h.between()
				}
			}
		}
	}
	result := make(chan error, 1)
	go func() { result <- run() }()
	leave = sync.OnceFunc(func() {
		_ = stop() // run returns the same error
		if err := <-result; err != nil {
			b.t.Error(err)
		}
	})
	b.t.Cleanup(leave)
	return leave
}

func (b *bench) assignor() strategy.Assignor {
	if b.cooperative {
		return strategy.Cooperative(rangeassign.Assignor{})
	}
	return rangeassign.Assignor{}
}

// await waits until the handler's transcript contains text at least the given
// number of times.
func (b *bench) await(h *scripted, text string, times int) {
	b.t.Helper()
	defer func() {
		if b.t.Failed() {
			b.t.Log(h.transcript())
		}
	}()
	embeddedtest.Eventually(b.t, text, func() bool { return strings.Count(h.transcript(), text) >= times })
}

func (b *bench) admin() sarama.ClusterAdmin {
	admin, err := sarama.NewClusterAdmin(b.cluster.Addrs(), b.config("admin"))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { _ = admin.Close() })
	return admin
}

func (b *bench) committed() string {
	resp, err := b.admin().ListConsumerGroupOffsets("g", map[string][]int32{"orders": {0}})
	if err != nil {
		b.t.Fatal(err)
	}
	block := resp.GetBlock("orders", 0)
	return strings.TrimSpace(fmt.Sprint("committed ", block.Offset, " ", block.Metadata))
}

// onBoth runs a test on both implementations, eager and cooperative.
func onBoth(t *testing.T, test func(t *testing.T, b *bench)) {
	for _, kind := range []string{"sarama eager", "sarama cooperative", "ours eager", "ours cooperative"} {
		play := func(t *testing.T) {
			b := &bench{t: t, ours: strings.HasPrefix(kind, "ours"),
				cooperative: strings.HasSuffix(kind, "cooperative")}
			b.cluster = startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			offsets := map[string]map[int32]sarama.OffsetAndMetadata{"orders": {0: {Offset: 4, LeaderEpoch: -1}}}
			if _, err := b.admin().AlterConsumerGroupOffsets("g", offsets, nil); err != nil {
				t.Fatal(err)
			}
			test(t, b)
		}
		if strings.HasPrefix(kind, "ours") {
			embeddedtest.RunVirtual(t, kind, play)
			continue
		}
		t.Run(kind, func(t *testing.T) { // Sarama's own group needs real time
			t.Parallel()
			play(t)
		})
	}
}

func TestSaramaMarksAgree(t *testing.T) {
	t.Parallel()
	mark := func(offset int64) func(session) { return func(s session) { s.MarkOffset("orders", 0, offset, "") } }
	reset := func(offset int64) func(session) { return func(s session) { s.ResetOffset("orders", 0, offset, "") } }
	commit := session.Commit
	all := func(steps ...func(session)) func(session) {
		return func(s session) {
			for _, step := range steps {
				step(s)
			}
		}
	}
	elsewhere := func(step func(session)) func(session) {
		return func(s session) {
			var other sync.WaitGroup
			other.Go(func() { step(s) })
			other.Wait()
		}
	}
	for name, c := range map[string]struct {
		setup, claim, cleanup func(session)
		manual                bool
		from, first           int64 // InitialOffset and the first record
		committed             string
	}{
		"nothing":                 {from: 4, first: 4, committed: "4"},
		"mark in Setup":           {setup: mark(7), from: 7, first: 7, committed: "7"},
		"lower mark in Setup":     {setup: mark(2), from: 4, first: 4, committed: "4"},
		"reset in Setup":          {setup: reset(2), from: 2, first: 2, committed: "2"},
		"higher reset in Setup":   {setup: reset(7), from: 4, first: 4, committed: "4"},
		"mark and reset in Setup": {setup: all(mark(8), reset(6)), from: 6, first: 6, committed: "6"},
		"reset to the oldest":     {setup: reset(sarama.OffsetOldest), claim: mark(1), from: -2, committed: "1"},
		"commits in Setup": {setup: all(mark(8), commit, reset(3), commit), manual: true, from: 3, first: 3,
			committed: "3"},
		"reset, not committed": {setup: reset(2), manual: true, from: 2, first: 2, committed: "4"},
		"Setup's goroutine":    {setup: elsewhere(reset(1)), from: 1, first: 1, committed: "1"},
		"mark beyond the log":  {claim: mark(99), from: 4, first: 4, committed: "99"},
		"reset below a commit": {claim: all(mark(9), commit, reset(5)), from: 4, first: 4, committed: "5"},
		"mark after a reset": {claim: all(mark(9), commit, reset(1), mark(2), commit), from: 4, first: 4,
			committed: "2"},
		"claim's goroutine": {claim: elsewhere(all(mark(6), commit)), manual: true, from: 4, first: 4,
			committed: "6"},
		"mark in Cleanup":  {cleanup: mark(8), from: 4, first: 4, committed: "8"},
		"reset in Cleanup": {claim: all(mark(9), commit), cleanup: reset(0), from: 4, first: 4, committed: "0"},
		"commit in Cleanup": {cleanup: elsewhere(all(mark(8), commit)), manual: true, from: 4, first: 4,
			committed: "8"},
		"no commit in Cleanup": {cleanup: mark(8), manual: true, from: 4, first: 4, committed: "4"},
		"other partitions": {
			setup: func(s session) { s.MarkOffset("orders", 1, 9, ""); s.ResetOffset("other", 0, 0, "") },
			from:  4, first: 4, committed: "4",
		},
		"message with metadata": {
			claim: func(s session) { s.MarkMessage(&sarama.ConsumerMessage{Topic: "orders", Offset: 5}, "note") },
			from:  4, first: 4, committed: "6 note",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onBoth(t, func(t *testing.T, b *bench) {
				b.manual = c.manual
				h := &scripted{setup: c.setup, cleanup: c.cleanup}
				h.consume = func(s session, of claim) {
					h.note("end %d", of.HighWaterMarkOffset())
					h.note("first %d", (<-of.Messages()).Offset)
					if c.claim != nil {
						c.claim(s)
					}
				}
				leave := b.join("a", h)
				b.await(h, "claim", 1)
				leave()
				want := fmt.Sprintf("setup [0]; end 10; first %d; claim orders-0 from %d; cleanup [0]; committed %s",
					c.first, c.from, c.committed)
				if got := h.transcript() + "; " + b.committed(); got != want {
					t.Errorf("got  %s\nwant %s", got, want)
				}
			})
		})
	}
}

// Member "b" owns the partition, gives it up to member "a", and gets it back.
func TestSaramaSessionsAgree(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, b *bench) {
		ready := make(chan bool) // as in Sarama's example
		var sessions []session
		h := &scripted{between: func() { ready = make(chan bool) }}
		h.setup = func(s session) {
			close(ready)
			for _, old := range sessions {
				old.MarkOffset("orders", 0, 9, "")
				if old.GenerationID() >= s.GenerationID() {
					h.note("an old session has generation %d", old.GenerationID())
				}
			}
			sessions = append(sessions, s)
		}
		other := &scripted{}
		if b.cooperative && !b.ours {
			// Keep member "b" from starting the second rebalance round before
			// member "a" has finished the first. Without this wait, "a" would
			// miss its empty assignment.
			joined, done := context.WithCancel(t.Context())
			other.setup, h.claimEnded = func(session) { done() }, func() { <-joined.Done() }
		}
		leave := b.join("b", h)
		b.await(h, "claim", 1)
		otherLeaves := b.join("a", other)
		b.await(other, "claim", 1)
		// In a cooperative group, Sarama calls Setup before the partition is
		// assigned. SaramaHandler delays Setup until the partition arrives.
		if got := other.transcript(); strings.HasPrefix(got, "setup []") != (b.cooperative && !b.ours) {
			t.Errorf("the member that joins: %s", got)
		}
		want := []string{"setup [0]", "claim orders-0 from 4", "claim orders-0 from 4", "cleanup [0]"}
		if !b.cooperative {
			b.await(h, "setup []", 1)
			want = slices.Insert(want, 2, "cleanup [0]", "setup []", "cleanup []", "setup [0]")
		}
		otherLeaves()
		b.await(h, "claim", 2)
		leave()
		if got, want := h.transcript()+"; "+b.committed(), strings.Join(want, "; ")+"; committed 4"; got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	})
}

func TestSaramaIdleMembersAgree(t *testing.T) {
	t.Parallel()
	onBoth(t, func(t *testing.T, b *bench) {
		busy, idle := &scripted{}, &scripted{}
		b.join("a", busy)
		b.await(busy, "claim", 1)
		leave := b.join("b", idle)
		b.await(idle, "setup", 1)
		leave()
		if got, want := idle.transcript(), "setup []; cleanup []"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
