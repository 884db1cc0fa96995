package assignors

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Lag counts from the committed offset, or from Config.Start if there is none.
// The partitions have 9, 7 and 0 records, and only the first has a commit.
func TestLagCountsFromTheCommitOrTheStart(t *testing.T) {
	const day = 24 * time.Hour
	tests := map[string]struct {
		start callbacks.Start
		want  []float64
	}{
		"default start": {want: []float64{5, 7, 0}},
		"latest":        {start: callbacks.Start{From: callbacks.FromLatest}, want: []float64{5, 0, 0}},
		"offset 2":      {start: apitest.FromOffset(2), want: []float64{5, 5, 0}},
		"distant past":  {start: apitest.FromTime(time.Now().Add(-100 * 365 * day)), want: []float64{5, 7, 0}},
		"future":        {start: apitest.FromTime(time.Now().Add(day)), want: []float64{5, 0, 0}},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{9, 7, 0}})
			assignor := newSpy(strategy.SignalLag)
			cfg := onDemand(signalConfig(cluster, assignor))
			cfg.Signals.MaxAge = time.Millisecond // so that each rebalance measures the lag again
			cfg.Start = test.start
			a := start(t, "a", cfg, nil)
			a.WaitOwned(3)

			offsets := map[strategy.TopicPartition]callbacks.Offset{apitest.At(0): {Offset: 4}}
			if err := a.Commit(t.Context(), offsets); err != nil {
				t.Fatal(err)
			}

			embeddedtest.Eventually(t, fmt.Sprint("the assignor sees the lag ", test.want), func() bool {
				time.Sleep(20 * time.Millisecond)
				_ = a.Rejoin("to measure the lag")
				return slices.Equal(assignor.signal(strategy.SignalLag), test.want)
			})
		})
	}
}

func TestRateCountsArrivingRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		assignor := newSpy(strategy.SignalRate)
		a := start(t, "a", signalConfig(cluster, assignor), nil)
		a.WaitOwned(2)

		// The first assignment has no rate yet, which is no error.
		missing := waitMissing(a, strategy.SignalRate)
		if missing.Err != nil || !slices.Equal(missing.Topics, []string{"orders"}) {
			t.Errorf("SignalMissing = %+v, want the topic orders and no error", missing)
		}

		embeddedtest.Eventually(t, "only orders-1 has a rate", func() bool {
			embeddedtest.Produce(t, cluster, "orders", 1, 10)
			_ = a.Rejoin("to measure the rate")
			rate := assignor.signal(strategy.SignalRate)
			return len(rate) == 2 && rate[0] == 0 && rate[1] > 0
		})
	})
}

func TestGrowingLagTriggersOneRebalancePerHoldDown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		// This signal only lets the test wait for measurements.
		measured := make(chan struct{}, 1)
		notify := func(_ context.Context, members []strategy.Member) (map[string]float64, error) {
			if len(members) == 2 {
				select {
				case measured <- struct{}{}:
				default:
				}
			}
			return sameForAll(members, 0), nil
		}
		count := consumer.Signal{Name: "count", Members: notify}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{40, 30, 20, 10}})
		join := func(name string) *member {
			cfg := signalConfig(cluster, newSpy(strategy.SignalLag, "count"), count)
			cfg.Signals.HoldDown = time.Hour
			cfg.Signals.MaxAge = 10 * time.Second
			m := start(t, name, cfg, nil)
			m.Polls("partitions", func() bool { return strategy.Count(m.Owned()) > 0 })
			return m
		}
		a := join("a")
		b := join("b")
		waitShareOfFirstOwner(t, 2, a, b) // the lags are split into 40+10 and 30+20

		// The best split is now 1040 and 30+20+10.
		embeddedtest.Produce(t, cluster, "orders", 0, 1000)
		a.Sees("a rebalance for signals", func(e consumer.Event) bool {
			ended, ok := e.(consumer.RebalanceEnded)
			return ok && ended.Cause == "signals" && ended.Leader &&
				strings.HasPrefix(ended.Reason, "new values of count, lag move 1 partitions")
		})
		waitShareOfFirstOwner(t, 1, a, b)

		// A further change must wait for HoldDown.
		embeddedtest.Produce(t, cluster, "orders", 1, 5000)
		for range 10 {
			<-measured
		}
		if got := a.Asked() + b.Asked(); got != 1 {
			t.Errorf("signals triggered %d rebalances, want 1", got)
		}
	})
}

// waitShareOfFirstOwner waits until a and b own four partitions, of which the
// owner of partition 0 has share.
func waitShareOfFirstOwner(t *testing.T, share int, a, b *member) {
	t.Helper()
	embeddedtest.Eventually(t, fmt.Sprintf("the owner of orders-0 has %d partitions", share), func() bool {
		ownedByA, ownedByB := a.Owned(), b.Owned()
		if strategy.Count(ownedByA)+strategy.Count(ownedByB) != 4 {
			return false
		}

		for _, owned := range [][]strategy.TopicPartitions{ownedByA, ownedByB} {
			if len(owned) == 1 && slices.Contains(owned[0].Partitions, 0) {
				return len(owned[0].Partitions) == share
			}
		}
		return false
	})
}

func TestActiveSignalTriggersARebalanceAfterOneDryRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		// Only one measurement returns after the switch, so there is only one
		// dry run.
		var switched atomic.Bool
		var callsSinceSwitch atomic.Int64
		measure := func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error) {
			if topics[0].Name != "orders" || topics[0].Partitions != 2 {
				t.Errorf("the signal function got %+v, want orders with 2 partitions", topics)
			}
			topics[0].Name = "mine" // the function may modify its argument

			if !switched.Load() {
				return map[string][]float64{"orders": {1, 0}}, nil
			}
			if callsSinceSwitch.Add(1) > 1 {
				<-ctx.Done()
			}
			return map[string][]float64{"orders": {0, 1}}, nil
		}

		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy(strategy.SignalActive)
		cfg := signalConfig(cluster, assignor, consumer.Signal{Name: strategy.SignalActive, Partitions: measure})
		cfg.Signals.HoldDown = time.Nanosecond
		cfg.Signals.Timeout = time.Hour

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		if got := assignor.signal(strategy.SignalActive); !slices.Equal(got, []float64{1, 0}) {
			t.Errorf("the assignor saw %v, want [1 0]", got)
		}
		before := a.Owned()[0].Partitions[0]

		switched.Store(true)

		embeddedtest.Eventually(t, "the members swap their partitions", func() bool {
			ownedByA, ownedByB := a.Owned(), b.Owned()
			return len(ownedByA) == 1 && ownedByA[0].Partitions[0] == 1-before &&
				len(ownedByB) == 1 && ownedByB[0].Partitions[0] == before
		})
		if got := a.Asked() + b.Asked(); got != 1 {
			t.Errorf("signals triggered %d rebalances, want 1", got)
		}
	})
}

func TestOnlyALeaderThatUsesASignalMeasuresIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy("mood")
		var firstCalls, secondCalls atomic.Int64
		firstSignal := countedSignal("mood", &firstCalls, 1, 1)
		secondSignal := countedSignal("mood", &secondCalls, 1, 1)
		a := start(t, "a", signalConfig(cluster, assignor, firstSignal), nil)
		a.WaitOwned(2)
		b := start(t, "b", signalConfig(cluster, assignor, secondSignal), nil)
		a.WaitOwned(1)

		before := firstCalls.Load()
		embeddedtest.Eventually(t, "the leader measures", func() bool { return firstCalls.Load() > before+3 })
		if got := secondCalls.Load(); got > 0 {
			t.Errorf("the follower measured %d times, want 0", got)
		}

		// Member b becomes the leader.
		a.Closes()
		b.WaitOwned(2)
		embeddedtest.Eventually(t, "the next leader measures", func() bool { return secondCalls.Load() > 3 })
		b.Closes()

		// The sticky assignor uses no signal.
		before = secondCalls.Load()
		c := start(t, "c", signalConfig(cluster, strategy.Cooperative(sticky.Assignor{}), secondSignal), nil)
		c.WaitOwned(2)
		c.Closes()
		if got := secondCalls.Load() - before; got != 0 {
			t.Errorf("an unused signal was measured %d times, want 0", got)
		}
	})
}

func TestMembersReportUptimeOnlyIfTheirAssignorUsesIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy(strategy.SignalUptime)
		a := start(t, "a", onDemand(signalConfig(cluster, assignor)), nil)
		a.WaitOwned(2)

		b := start(t, "b", onDemand(signalConfig(cluster, newSpy(strategy.SignalLag))), nil)
		a.WaitOwned(1)
		b.WaitOwned(1)

		missing := waitMissing(a, strategy.SignalUptime)
		if want := []string{b.Stats().Member}; !slices.Equal(missing.Members, want) {
			t.Errorf("SignalMissing.Members = %q, want %q", missing.Members, want)
		}

		input := assignor.lastInput()
		if len(input.Members) != 2 {
			t.Errorf("the assignor saw %d members, want 2", len(input.Members))
		}
		for _, m := range input.Members {
			if isA := m.ID == a.Stats().Member; isA != (m.Uptime > 0) {
				t.Errorf("Uptime of %s = %v, want a positive one for a and only for a", m.ID, m.Uptime)
			}
		}
	})
}

// The assignor starts using another signal while the group is stable, as when a
// rules file is replaced.
func TestSignalIsMeasuredOnceTheAssignorUsesIt(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		assignor := newSpy(strategy.SignalLag)
		var calls atomic.Int64
		cfg := signalConfig(cluster, assignor, countedSignal("mood", &calls, 1, 2))
		cfg.Signals.HoldDown = time.Hour

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		if got := calls.Load(); got > 0 {
			t.Errorf("an unused signal was measured %d times, want 0", got)
		}

		assignor.addSignal("mood")

		embeddedtest.Eventually(t, "a dry run sees the new signal", func() bool {
			return slices.Equal(assignor.signal("mood"), []float64{1, 2})
		})
		if got := a.Asked(); got > 0 {
			t.Errorf("signals triggered %d rebalances, want 0", got)
		}
	})
}
