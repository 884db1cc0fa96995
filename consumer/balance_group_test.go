package consumer_test

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A saramaGroup is a group of plain Sarama members that read the topic "t". It
// tracks which member holds each partition.
type saramaGroup struct {
	t     *testing.T
	addrs []string

	mu      sync.Mutex
	changed *sync.Cond
	owners  map[strategy.TopicPartition]string
}

func newSaramaGroup(t *testing.T, addrs []string) *saramaGroup {
	g := &saramaGroup{t: t, addrs: addrs, owners: map[strategy.TopicPartition]string{}}
	g.changed = sync.NewCond(&g.mu)
	return g
}

// startBrokers starts a cluster whose topic "t" has 12 partitions.
func startBrokers(t *testing.T) (addrs []string) {
	t.Helper()
	return startCluster(t, embedded.Topic{Name: "t", Partitions: 12}).Addrs()
}

// A saramaMember is a member of a [saramaGroup], whose mutex guards its counts.
type saramaMember struct {
	group    *saramaGroup
	name     string
	leave    func()
	sessions int
	claims   map[strategy.TopicPartition]int // how often the member claimed each partition
}

// join starts a member with its own strategy. The member leaves when the test
// ends, at the latest.
func (g *saramaGroup) join(name string, s sarama.BalanceStrategy) *saramaMember {
	g.t.Helper()
	conf := sarama.NewConfig()
	conf.Version = sarama.MaxVersion
	conf.ClientID = name
	conf.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{s}
	conf.Consumer.Group.Heartbeat.Interval = 50 * time.Millisecond
	conf.Consumer.Group.Rebalance.Retry.Backoff = 50 * time.Millisecond
	conf.Consumer.MaxWaitTime = 50 * time.Millisecond // a waiting fetch delays group requests
	conf.Consumer.Offsets.AutoCommit.Enable = false
	client, err := sarama.NewConsumerGroup(g.addrs, "g", conf)
	if err != nil {
		g.t.Fatal(err)
	}

	m := &saramaMember{group: g, name: name, claims: map[strategy.TopicPartition]int{}}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ctx.Err() == nil {
			err := client.Consume(ctx, []string{"t"}, m)
			if err != nil && ctx.Err() == nil && !errors.Is(err, sarama.ErrRebalanceInProgress) {
				g.t.Errorf("%s: Consume() = %v, want nil or ErrRebalanceInProgress", name, err)
				return
			}
		}
	}()

	m.leave = sync.OnceFunc(func() {
		cancel()
		<-done
		if err := client.Close(); err != nil {
			g.t.Errorf("%s: Close() = %v, want nil", name, err)
		}
	})
	g.t.Cleanup(m.leave)
	return m
}

func (m *saramaMember) Setup(sarama.ConsumerGroupSession) error {
	m.group.mu.Lock()
	defer m.group.mu.Unlock()
	m.sessions++
	return nil
}

func (m *saramaMember) Cleanup(sarama.ConsumerGroupSession) error { return nil }

// ConsumeClaim holds a partition until its claim ends.
func (m *saramaMember) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	p := strategy.TopicPartition{Topic: claim.Topic(), Partition: claim.Partition()}
	m.group.acquire(p, m)
	defer m.group.release(p)

	for {
		select {
		case _, ok := <-claim.Messages():
			if !ok {
				return nil
			}
		case <-session.Context().Done():
			return nil
		}
	}
}

// acquire records a claim, and checks that no other member holds the partition.
func (g *saramaGroup) acquire(p strategy.TopicPartition, m *saramaMember) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if other, held := g.owners[p]; held {
		g.t.Errorf("%s claims %v while %s holds it, want one owner at a time", m.name, p, other)
	}

	g.owners[p] = m.name
	m.claims[p]++
	g.changed.Broadcast()
}

func (g *saramaGroup) release(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.owners, p)
	g.changed.Broadcast()
}

// waitShares waits until the members, sorted by name, hold the given numbers of
// partitions. It returns their partitions.
func (g *saramaGroup) waitShares(want ...int) map[string][]int32 {
	g.t.Helper()
	deadline := time.Now().Add(embeddedtest.Patience)
	wake := time.AfterFunc(embeddedtest.Patience, g.changed.Broadcast)
	defer wake.Stop()

	g.mu.Lock()
	defer g.mu.Unlock()
	for {
		held := map[string][]int32{}
		for p, name := range g.owners {
			held[name] = append(held[name], p.Partition)
		}
		var shares []int
		for _, name := range slices.Sorted(maps.Keys(held)) {
			slices.Sort(held[name])
			shares = append(shares, len(held[name]))
		}

		if slices.Equal(shares, want) {
			return held
		}
		if time.Now().After(deadline) {
			g.t.Fatalf("the members hold %v, want shares of %v", held, want)
		}
		g.changed.Wait()
	}
}

// A groupHistory has the members of [joinAndLeave], and their partitions after
// each step.
type groupHistory struct {
	a, b, c *saramaMember

	withA, withAB, withABC, withAC map[string][]int32
}

// joinAndLeave lets a, b and c join in turn, and then b leave. It waits for
// equal shares after each step.
func joinAndLeave(t *testing.T, addrs []string, newStrategy func() sarama.BalanceStrategy) groupHistory {
	t.Helper()
	group := newSaramaGroup(t, addrs)
	var h groupHistory

	h.a = group.join("a", newStrategy())
	h.withA = group.waitShares(12)
	h.b = group.join("b", newStrategy())
	h.withAB = group.waitShares(6, 6)
	h.c = group.join("c", newStrategy())
	h.withABC = group.waitShares(4, 4, 4)

	h.b.leave()
	h.withAC = group.waitShares(6, 6)
	return h
}

// strategiesOf returns a function that makes a new strategy for each member.
func strategiesOf(assignor strategy.Assignor) func() sarama.BalanceStrategy {
	return func() sarama.BalanceStrategy { return consumer.BalanceStrategy(assignor) }
}

// wantSticky checks that members kept as many partitions as possible: in each
// step, a member either gained some or lost some.
func (h groupHistory) wantSticky(t *testing.T) {
	t.Helper()
	steps := []struct {
		name          string
		before, after []int32
	}{
		{name: "a, when b joins", before: h.withA["a"], after: h.withAB["a"]},
		{name: "a, when c joins", before: h.withAB["a"], after: h.withABC["a"]},
		{name: "b, when c joins", before: h.withAB["b"], after: h.withABC["b"]},
		{name: "a, when b leaves", before: h.withABC["a"], after: h.withAC["a"]},
		{name: "c, when b leaves", before: h.withABC["c"], after: h.withAC["c"]},
	}

	for _, step := range steps {
		if !isSubset(step.before, step.after) && !isSubset(step.after, step.before) {
			t.Errorf("%s: %v became %v, want one to contain the other", step.name, step.before, step.after)
		}
	}
}

func isSubset(part, whole []int32) bool {
	return !slices.ContainsFunc(part, func(p int32) bool { return !slices.Contains(whole, p) })
}

// wantUninterrupted checks that each member had one session, and that no
// partition was reassigned to it needlessly.
func (h groupHistory) wantUninterrupted(t *testing.T) {
	t.Helper()
	h.a.group.mu.Lock()
	defer h.a.group.mu.Unlock()

	for _, m := range []*saramaMember{h.a, h.b, h.c} {
		if m.sessions != 1 {
			t.Errorf("%s had %d sessions, want 1", m.name, m.sessions)
		}

		// Two partitions may have moved to another member and back.
		repeated := 0
		for _, n := range m.claims {
			repeated += n - 1
		}
		if repeated > 2 {
			t.Errorf("%s repeated %d claims, want at most 2: %v", m.name, repeated, m.claims)
		}
	}
}

func TestBalanceStrategyRunsAnEagerGroup(t *testing.T) {
	t.Parallel()
	for _, assignor := range []strategy.Assignor{rangeassign.Assignor{}, roundrobin.Assignor{}, sticky.Assignor{}} {
		t.Run(assignor.Name(), func(t *testing.T) {
			t.Parallel()

			history := joinAndLeave(t, startBrokers(t), strategiesOf(assignor))

			switch assignor.Name() {
			case "sticky":
				history.wantSticky(t)
			case "range":
				want := map[string][]int32{"a": {0, 1, 2, 3}, "b": {4, 5, 6, 7}, "c": {8, 9, 10, 11}}
				if !reflect.DeepEqual(history.withABC, want) {
					t.Errorf("three members hold %v, want %v", history.withABC, want)
				}
			}
		})
	}
}

// In a cooperative group, partitions that do not move are never interrupted.
func TestBalanceStrategyRunsACooperativeGroup(t *testing.T) {
	t.Parallel()
	for _, assignor := range []strategy.Assignor{sticky.Assignor{}, rangeassign.Assignor{}} {
		t.Run(assignor.Name(), func(t *testing.T) {
			t.Parallel()

			history := joinAndLeave(t, startBrokers(t), strategiesOf(strategy.Cooperative(assignor)))

			history.wantUninterrupted(t)
			if assignor.Name() == "sticky" {
				history.wantSticky(t)
			}
		})
	}
}

// Members that use Sarama's sticky strategies and members that use
// BalanceStrategy can decode each other's user data.
func TestBalanceStrategyMixesWithSaramasStrategies(t *testing.T) {
	t.Parallel()
	eager := strategiesOf(sticky.Assignor{})
	cooperative := strategiesOf(strategy.Cooperative(sticky.Assignor{}))

	// Members take the two strategies in turn. The first to join is the leader.
	tests := map[string][2]func() sarama.BalanceStrategy{
		"sticky, BalanceStrategy leads":             {eager, sarama.NewBalanceStrategySticky},
		"sticky, Sarama leads":                      {sarama.NewBalanceStrategySticky, eager},
		"cooperative-sticky, BalanceStrategy leads": {cooperative, sarama.NewBalanceStrategyCooperativeSticky},
		"cooperative-sticky, Sarama leads":          {sarama.NewBalanceStrategyCooperativeSticky, cooperative},
	}

	for name, strategies := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			joined := 0
			inTurn := func() sarama.BalanceStrategy {
				s := strategies[joined%2]()
				joined++
				return s
			}

			history := joinAndLeave(t, startBrokers(t), inTurn)

			history.wantSticky(t)
		})
	}
}
