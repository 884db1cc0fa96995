package consumer_test

import (
	"context"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Lag counts from the committed offset, or from Config.Start if there is none.
func TestLag(t *testing.T) {
	for _, c := range []struct {
		start callbacks.Start
		want  []float64
	}{
		{callbacks.Start{}, []float64{5, 7, 0}},
		{callbacks.Start{From: callbacks.FromLatest}, []float64{5, 0, 0}},
		{callbacks.Start{From: callbacks.FromOffset, Offset: 2}, []float64{5, 5, 0}},
		{callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(-100 * 365 * 24 * time.Hour)}, []float64{5, 7, 0}},
		{callbacks.Start{From: callbacks.FromTimestamp, Time: time.Now().Add(24 * time.Hour)}, []float64{5, 0, 0}},
	} {
		embeddedtest.RunVirtual(t, c.start.From.String(), func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{9, 7, 0}})
			s := newSpy(strategy.SignalLag)
			cfg := calm(signalConfig(cluster, s))
			cfg.Signals.MaxAge = time.Millisecond // so that each rebalance measures the lag again
			cfg.Start = c.start
			a := start(t, "a", cfg, nil)
			a.WaitOwned(3)
			if err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders", Partition: 0}: {Offset: 4}}); err != nil {
				t.Fatal(err)
			}
			embeddedtest.Eventually(t, "the lag is seen", func() bool {
				time.Sleep(20 * time.Millisecond)
				_ = a.Rejoin("to see it")
				return reflect.DeepEqual(s.signal(strategy.SignalLag), c.want)
			})
		})
	}
}

// The leader measures how many records arrive per second.
func TestRate(t *testing.T) { embeddedtest.Virtual(t, testRate) }

func testRate(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
	s := newSpy(strategy.SignalRate)
	a := start(t, "a", signalConfig(cluster, s), nil)
	a.WaitOwned(2)
	if x := a.missing(strategy.SignalRate); x.Err != nil || !slices.Equal(x.Topics, []string{"orders"}) {
		t.Errorf("before there is a second measurement: %+v", x)
	}
	embeddedtest.Eventually(t, "a rate", func() bool {
		embeddedtest.Produce(t, cluster, "orders", 1, 10)
		_ = a.Rejoin("to see it")
		rate := s.signal(strategy.SignalRate)
		return len(rate) == 2 && rate[0] == 0 && rate[1] > 0
	})
}

// Growing lag triggers one rebalance. A further change must wait for HoldDown.
func TestSignalsHaveTheGroupRebalance(t *testing.T) {
	embeddedtest.Virtual(t, testSignalsHaveTheGroupRebalance)
}

func testSignalsHaveTheGroupRebalance(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4, Records: []int{40, 30, 20, 10}})
	measured := make(chan struct{}, 1)
	count := consumer.Signal{Name: "count", Members: func(_ context.Context, members []strategy.Member) (map[string]float64, error) {
		answer := map[string]float64{}
		for _, m := range members {
			answer[m.ID] = 0
		}
		if len(members) == 2 {
			select {
			case measured <- struct{}{}:
			default:
			}
		}
		return answer, nil
	}}
	var members [2]*member
	for i := range members {
		cfg := signalConfig(cluster, newSpy(strategy.SignalLag, "count"), count)
		cfg.Signals.HoldDown = time.Hour
		cfg.Signals.MaxAge = 10 * time.Second
		members[i] = start(t, string(rune('a'+i)), cfg, nil)
		members[i].polls("partitions", func() bool { return strategy.Count(members[i].Owned()) > 0 })
	}
	a, b := members[0], members[1]
	settled := func(heavy int) { // heavy is the partition count of partition 0's owner
		embeddedtest.Eventually(t, "the group is settled", func() bool {
			x, y := a.Owned(), b.Owned()
			if strategy.Count(x)+strategy.Count(y) != 4 {
				return false
			}
			for _, list := range [][]strategy.TopicPartitions{x, y} {
				if len(list) == 1 && slices.Contains(list[0].Partitions, 0) {
					return len(list[0].Partitions) == heavy
				}
			}
			return false
		})
	}
	settled(2)                                          // the members' partitions have lags 40+10 and 30+20
	embeddedtest.Produce(t, cluster, "orders", 0, 1000) // the best split is now 1040 and 30+20+10
	a.Sees("a rebalance", func(e consumer.Event) bool {
		r, ok := e.(consumer.RebalanceEnded)
		return ok && r.Cause == "signals" && r.Leader && strings.HasPrefix(r.Reason, "by count, lag, 1 partitions")
	})
	settled(1)
	embeddedtest.Produce(t, cluster, "orders", 1, 5000)
	for range 10 { // wait for ten more measurements
		<-measured
	}
	if n := a.Asked() + b.Asked(); n != 1 {
		t.Errorf("%d rebalances were asked for", n)
	}
}

// A change of SignalActive triggers a rebalance after a single dry run of the
// assignor.
func TestActive(t *testing.T) { embeddedtest.Virtual(t, testActive) }

func testActive(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	var first atomic.Int64 // selects the active partition
	var since atomic.Int64 // measurements since the change
	s := newSpy(strategy.SignalActive)
	active := consumer.Signal{Name: strategy.SignalActive, Partitions: func(ctx context.Context, topics []strategy.Topic) (map[string][]float64, error) {
		if topics[0].Name != "orders" || topics[0].Partitions != 2 {
			t.Errorf("it is asked about %+v", topics)
		}
		topics[0].Name = "mine" // the function may modify its argument
		if first.Load() == 0 {
			return map[string][]float64{"orders": {1, 0}}, nil
		}
		if since.Add(1) > 1 {
			<-ctx.Done()
		}
		return map[string][]float64{"orders": {0, 1}}, nil
	}}
	cfg := signalConfig(cluster, s, active)
	cfg.Signals.HoldDown, cfg.Signals.Timeout = time.Nanosecond, time.Hour
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	b := start(t, "b", cfg, nil)
	a.WaitOwned(1)
	b.WaitOwned(1)
	if !reflect.DeepEqual(s.signal(strategy.SignalActive), []float64{1, 0}) {
		t.Errorf("the leader sees %v", s.signal(strategy.SignalActive))
	}
	before := a.Owned()[0].Partitions[0]
	first.Store(1)
	embeddedtest.Eventually(t, "partitions change places", func() bool {
		x, y := a.Owned(), b.Owned()
		return len(x) == 1 && len(y) == 1 && x[0].Partitions[0] == 1-before && y[0].Partitions[0] == before
	})
	if n := a.Asked() + b.Asked(); n != 1 {
		t.Errorf("%d rebalances were asked for", n)
	}
}

// Followers measure nothing, and neither does a leader whose assignor uses no
// signal.
func TestNothingIsMeasuredInVain(t *testing.T) { embeddedtest.Virtual(t, testNothingIsMeasuredInVain) }

func testNothingIsMeasuredInVain(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	var calls [2]atomic.Int64
	counts := func(i int) consumer.Signal {
		return consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
			calls[i].Add(1)
			return map[string][]float64{"orders": {1, 1}}, nil
		}}
	}
	s := newSpy("mood")
	a := start(t, "a", signalConfig(cluster, s, counts(0)), nil)
	a.WaitOwned(2)
	b := start(t, "b", signalConfig(cluster, s, counts(1)), nil)
	a.WaitOwned(1)
	before := calls[0].Load()
	embeddedtest.Eventually(t, "the leader measures", func() bool { return calls[0].Load() > before+3 })
	if n := calls[1].Load(); n > 0 {
		t.Errorf("one that does not lead has measured %d times", n)
	}
	a.closes() // member b becomes the leader
	b.WaitOwned(2)
	embeddedtest.Eventually(t, "the next leader measures", func() bool { return calls[1].Load() > 3 })
	b.closes()
	before = calls[1].Load()
	cfg := signalConfig(cluster, strategy.Cooperative(sticky.Assignor{}), counts(1))
	c := start(t, "c", cfg, nil)
	c.WaitOwned(2)
	c.closes()
	if calls[1].Load() != before {
		t.Error("what nobody looks at is measured")
	}
}

// Members report their uptime only if their assignor uses it.
func TestUptime(t *testing.T) { embeddedtest.Virtual(t, testUptime) }

func testUptime(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	s := newSpy(strategy.SignalUptime)
	a := start(t, "a", calm(signalConfig(cluster, s)), nil)
	a.WaitOwned(2)
	b := start(t, "b", calm(signalConfig(cluster, newSpy(strategy.SignalLag))), nil)
	a.WaitOwned(1)
	b.WaitOwned(1)
	x := a.missing(strategy.SignalUptime)
	if !slices.Equal(x.Members, []string{b.Stats().Member}) {
		t.Errorf("missing is %+v", x)
	}
	g := s.last()
	if len(g.Members) != 2 {
		t.Errorf("%d members", len(g.Members))
	}
	for _, m := range g.Members {
		if says := m.ID == a.Stats().Member; says != (m.Uptime > 0) {
			t.Errorf("%s has been running for %v", m.ID, m.Uptime)
		}
	}
}

// A measurement hangs during a rebalance. The leader uses the earlier values
// instead of waiting.
func TestPlanTakesWhatIsKnown(t *testing.T) { embeddedtest.Virtual(t, testPlanTakesWhatIsKnown) }

func testPlanTakesWhatIsKnown(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	s := newSpy("mood")
	var calls atomic.Int64
	cfg := calm(signalConfig(cluster, s, consumer.Signal{Name: "mood", Partitions: func(ctx context.Context, _ []strategy.Topic) (map[string][]float64, error) {
		if calls.Add(1) > 1 {
			<-ctx.Done()
		}
		return map[string][]float64{"orders": {1, 2}}, nil
	}}))
	cfg.Signals.Timeout = time.Hour
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	ended := func(n int) {
		t.Helper()
		a.Wait("the end of a rebalance", func() bool { return a.Count() == 2 && len(a.ends()) == n })
	}
	for round := range 2 {
		ended(round + 1)
		synctest.Wait() // let the previous measurement finish, so that the rebalance can start a new one
		_ = a.Rejoin("to have a plan")
	}
	ended(3)
	if got := s.signal("mood"); !slices.Equal(got, []float64{1, 2}) {
		t.Errorf("the leader sees %v", got)
	}
	embeddedtest.Eventually(t, "a measurement with the rebalance", func() bool { return calls.Load() == 2 })
}

// The assignor starts using another signal while the group is stable, as when a
// rules file is replaced.
func TestAssignorLooksElsewhere(t *testing.T) { embeddedtest.Virtual(t, testAssignorLooksElsewhere) }

func testAssignorLooksElsewhere(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
	s := newSpy(strategy.SignalLag)
	var calls atomic.Int64
	cfg := signalConfig(cluster, s, consumer.Signal{Name: "mood", Partitions: func(context.Context, []strategy.Topic) (map[string][]float64, error) {
		calls.Add(1)
		return map[string][]float64{"orders": {1, 2}}, nil
	}})
	cfg.Signals.HoldDown = time.Hour
	a := start(t, "a", cfg, nil)
	a.WaitOwned(2)
	if calls.Load() > 0 {
		t.Error("what nobody looks at is measured")
	}
	s.look("mood")
	embeddedtest.Eventually(t, "it is tried with that", func() bool { return slices.Equal(s.signal("mood"), []float64{1, 2}) })
	if n := a.Asked(); n > 0 {
		t.Errorf("%d rebalances were asked for", n)
	}
}
