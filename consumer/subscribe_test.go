package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// modes returns a configuration change for each kind of rebalance.
func modes() map[string]func(*consumer.Config) {
	return map[string]func(*consumer.Config){
		"hand-over":   func(*consumer.Config) {},
		"cooperative": func(c *consumer.Config) { c.HandOver.Off = true },
		"eager":       func(c *consumer.Config) { c.Assignors = []strategy.Assignor{roundrobin.Assignor{}} },
	}
}

// waitPartitions waits until a member owns exactly these partitions.
func (m *member) waitPartitions(want ...string) {
	m.T.Helper()
	m.Wait(strings.Join(want, " "), func() bool {
		var have []string
		for p, n := range m.Held {
			if n > 0 {
				have = append(have, p)
			}
		}
		slices.Sort(have)
		return slices.Equal(have, want)
	})
}

// A member changes its topics without leaving the group. Dropped partitions are
// committed and revoked.
func TestSubscribe(t *testing.T) {
	for name, mode := range runnable(t, modes()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}}, embedded.Topic{Name: "payments", Partitions: 1, Records: []int{4}},
				embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.TopicInterval, cfg.CommitInterval = time.Hour, time.Hour
			mode(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitRecords(3)
			id := a.Stats().Member
			if err := a.Subscribe([]string{"payments"}, consumer.Pattern{}); err != nil {
				t.Fatal(err)
			}
			a.waitPartitions("payments-0")
			a.WaitRecords(7)
			if err := a.Subscribe([]string{"payments", "payments"}, consumer.Pattern{Match: []string{"tenant-.*"}}); err != nil {
				t.Fatal(err)
			}
			a.waitPartitions("payments-0", "tenant-a-0")
			a.WaitRecords(12)
			if got := a.Stats(); !slices.Equal(got.Topics, []string{"payments", "tenant-a"}) || got.Member != id {
				t.Errorf("%s was %s; %v", got.Member, id, got.Topics)
			}
			if err := a.Subscribe([]string{"orders", "tenant-a"}, consumer.Pattern{}); err != nil {
				t.Fatal(err)
			}
			a.waitPartitions("orders-0", "tenant-a-0")
			a.closes()
			if log := strings.Join(a.Noted(), "; "); strings.Contains(log, "lost") {
				t.Error(log)
			}
			onceEach(t, 12, a) // the resubscribed topic repeats no record
		})
	}
}

// An invalid subscription changes nothing.
func TestSubscribeRefused(t *testing.T) { embeddedtest.Virtual(t, testSubscribeRefused) }

func testSubscribeRefused(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
	cfg := config(cluster.Addrs(), "g", "orders")
	a := newMember(t, "a", cfg)
	if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("before Run: %v", err)
	}
	a.run(nil)
	a.WaitRecords(1)
	for want, wrong := range map[string]struct {
		topics  []string
		pattern consumer.Pattern
	}{
		"nothing to read":              {},
		`invalid topic name "or ders"`: {topics: []string{"orders", "or ders"}},
		"Pattern.Match[1]": {topics: []string{"payments"},
			pattern: consumer.Pattern{Match: []string{"a", "("}}},
		"without Pattern.Match": {topics: []string{"payments"},
			pattern: consumer.Pattern{Exclude: []string{"a"}}},
	} {
		if err := a.Subscribe(wrong.topics, wrong.pattern); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
	if got := a.Stats().Topics; !slices.Equal(got, []string{"orders"}) {
		t.Errorf("subscribes to %v", got)
	}
	a.closes()
	if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
		t.Errorf("after Run: %v", err)
	}
}

// A callback and another goroutine both call Subscribe while that callback
// runs.
func TestSubscribeInCallback(t *testing.T) {
	for name, mode := range runnable(t, modes()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2}, embedded.Topic{Name: "payments", Partitions: 2}, embedded.Topic{Name: "audit", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			mode(&cfg)
			var a *member
			entered, release := make(chan struct{}), make(chan struct{})
			cfg.Callbacks = callbacks.Funcs{
				OnAssign: func(_ context.Context, as *callbacks.Assignment) error {
					if as.Added[0].Topic == "orders" {
						close(entered)
						<-release
						return a.Subscribe([]string{"payments"}, consumer.Pattern{})
					}
					return nil
				},
				OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
					if r.Removed[0].Topic == "orders" {
						return a.Subscribe([]string{"audit"}, consumer.Pattern{})
					}
					return nil
				},
			}
			a = newMember(t, "a", cfg)
			a.run(nil)
			<-entered
			if err := a.Subscribe([]string{"orders", "payments"}, consumer.Pattern{}); err != nil {
				t.Error(err)
			}
			close(release)
			a.waitPartitions("audit-0")
			a.closes()
		})
	}
}

// Concurrent Subscribe calls cause few rebalances, and the last call wins.
func TestSubscribeConcurrently(t *testing.T) { embeddedtest.Virtual(t, testSubscribeConcurrently) }

func testSubscribeConcurrently(t *testing.T) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}}, embedded.Topic{Name: "payments", Partitions: 1, Records: []int{1}})
	a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
	a.WaitRecords(1)
	before := a.Stats().Generation
	began := time.Now()
	var changes sync.WaitGroup
	for range 8 {
		changes.Go(func() {
			for _, topics := range [][]string{{"payments"}, {"orders", "payments"}, {"payments", "nothing"}, {"orders"}} {
				if err := a.Subscribe(topics, consumer.Pattern{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	changes.Wait()
	if err := a.Subscribe([]string{"payments"}, consumer.Pattern{}); err != nil {
		t.Error(err)
	}
	took := time.Since(began)
	a.waitPartitions("payments-0")
	a.WaitRecords(2)
	// The consumer combines the changes made within 100 ms. Each revocation
	// needs a second rebalance round.
	if n, most := a.Stats().Generation-before, 2*int32(2+took/(100*time.Millisecond)); n > most {
		t.Errorf("%d rebalances for 33 changes within %v", n, took)
	}
	a.closes()
}

// Members keep changing their subscriptions while other members join and leave.
// Every record must be read once, and no partition may be lost.
func TestSubscribeWhileOthersComeAndGo(t *testing.T) {
	for name, mode := range runnable(t, modes()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{20}}, embedded.Topic{Name: "payments", Partitions: 3, Records: []int{20}},
				embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{20}})
			cfg := config(cluster.Addrs(), "g", "orders")
			mode(&cfg)
			rng := rand.New(rand.NewPCG(7, 1))
			var all, running []*member
			join := func() {
				m := start(t, fmt.Sprint("m", len(all)), cfg, func(context.Context, *consumer.Message) error {
					time.Sleep(time.Millisecond)
					return nil
				})
				all, running = append(all, m), append(running, m)
			}
			join()
			join()
			for _, m := range all {
				m.polls("it runs", func() bool { return m.Stats().Member != "" })
			}
			subscribe := func(m *member) {
				sets := [][]string{{"orders"}, {"payments"}, {"orders", "payments"}, {"tenant-a", "missing"}}
				p := consumer.Pattern{}
				if rng.IntN(2) == 0 {
					p.Match = []string{"tenant-.*", "pay.*"}
				}
				if err := m.Subscribe(sets[rng.IntN(len(sets))], p); err != nil && !errors.Is(err, consumer.ErrNotRunning) {
					t.Error(err)
				}
			}
			for range 12 {
				switch n := rng.IntN(6); {
				case n == 0 && len(running) < 4:
					join()
				case n == 1 && len(running) > 1:
					running[0].closes()
					running = running[1:]
				default:
					subscribe(running[rng.IntN(len(running))])
				}
				time.Sleep(time.Duration(rng.IntN(120)) * time.Millisecond)
			}
			for _, m := range running {
				m.polls("it runs", func() bool { return m.Stats().Member != "" })
				if err := m.Subscribe([]string{"orders"}, consumer.Pattern{Match: []string{"pay.*|tenant-.*"}}); err != nil {
					t.Error(err)
				}
			}
			embeddedtest.Eventually(t, "each partition with one member", func() bool {
				n := 0
				for _, m := range running {
					for _, tp := range m.Owned() {
						n += len(tp.Partitions)
					}
				}
				return n == 8
			})
			onceEach(t, 160, all...)
			for _, m := range running {
				m.closes()
			}
			for _, m := range all {
				if log := strings.Join(m.Noted(), "; "); strings.Contains(log, "lost") {
					t.Errorf("%s: %s", m.Name, log)
				}
			}
		})
	}
}
