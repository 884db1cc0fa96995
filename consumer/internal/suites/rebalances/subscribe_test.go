package rebalances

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
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// rebalanceKinds returns a configuration change for each kind of rebalance.
func rebalanceKinds() map[string]func(*consumer.Config) {
	return map[string]func(*consumer.Config){
		"hand-over":   func(*consumer.Config) {},
		"cooperative": func(c *consumer.Config) { c.HandOver.Off = true },
		"eager":       func(c *consumer.Config) { c.Assignors = []strategy.Assignor{roundrobin.Assignor{}} },
	}
}

// subscribe replaces a member's subscription with a list of topics.
func subscribe(m *member, topics ...string) {
	m.T.Helper()
	if err := m.Subscribe(topics, consumer.Pattern{}); err != nil {
		m.T.Fatalf("%s: Subscribe(%q) = %v, want nil", m.Name, topics, err)
	}
}

// waitPartitions waits until a member owns exactly these partitions.
func waitPartitions(m *member, want ...string) {
	m.T.Helper()
	m.Wait(strings.Join(want, " "), func() bool {
		var owned []string
		for p, n := range m.Held {
			if n > 0 {
				owned = append(owned, p)
			}
		}
		slices.Sort(owned)
		return slices.Equal(owned, want)
	})
}

func TestSubscribeChangesTopicsWithoutLeavingTheGroup(t *testing.T) {
	for name, set := range apitest.Runnable(t, rebalanceKinds()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t,
				embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}},
				embedded.Topic{Name: "payments", Partitions: 1, Records: []int{4}},
				embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{5}})
			cfg := config(cluster.Addrs(), "g", "orders")
			cfg.TopicInterval = time.Hour
			cfg.CommitInterval = time.Hour
			set(&cfg)
			a := start(t, "a", cfg, nil)
			a.WaitRecords(3)
			id := a.Stats().Member

			subscribe(a, "payments")
			waitPartitions(a, "payments-0")
			a.WaitRecords(7)

			// A repeated topic counts once, and a pattern adds to the list.
			tenants := consumer.Pattern{Match: []string{"tenant-.*"}}
			if err := a.Subscribe([]string{"payments", "payments"}, tenants); err != nil {
				t.Fatal(err)
			}
			waitPartitions(a, "payments-0", "tenant-a-0")
			a.WaitRecords(12)
			stats := a.Stats()
			if want := []string{"payments", "tenant-a"}; !slices.Equal(stats.Topics, want) {
				t.Errorf("Topics = %q, want %q", stats.Topics, want)
			}
			if stats.Member != id {
				t.Errorf("Member = %s, want it still %s", stats.Member, id)
			}

			// The revocation committed "orders", so it repeats no record now.
			subscribe(a, "orders", "tenant-a")
			waitPartitions(a, "orders-0", "tenant-a-0")
			a.Closes()
			expectNoLoss(a)
			apitest.OnceEach(t, 12, a)
		})
	}
}

func TestRefusedSubscribeChangesNothing(t *testing.T) {
	// Each key is a part of the error's text.
	invalid := map[string]struct {
		topics  []string
		pattern consumer.Pattern
	}{
		"nothing to read":              {},
		`invalid topic name "or ders"`: {topics: []string{"orders", "or ders"}},
		"Pattern.Match[1]": {
			topics: []string{"payments"}, pattern: consumer.Pattern{Match: []string{"a", "("}},
		},
		"without Pattern.Match": {
			topics: []string{"payments"}, pattern: consumer.Pattern{Exclude: []string{"a"}},
		},
	}

	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord)
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Subscribe before Run = %v, want ErrNotRunning", err)
		}

		a.StartHandler(nil)
		a.WaitRecords(1)
		for want, test := range invalid {
			if err := a.Subscribe(test.topics, test.pattern); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("Subscribe(%q, %+v) = %v, want an error with %q", test.topics, test.pattern, err, want)
			}
		}
		if got := a.Stats().Topics; !slices.Equal(got, []string{"orders"}) {
			t.Errorf("Topics = %q, want only orders", got)
		}

		a.Closes()
		if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("Subscribe after Run = %v, want ErrNotRunning", err)
		}
	})
}

// A callback and another goroutine both call Subscribe while that callback
// runs. The last call, from OnRevoke, wins.
func TestCallbacksMayCallSubscribe(t *testing.T) {
	for name, set := range apitest.Runnable(t, rebalanceKinds()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t,
				embedded.Topic{Name: "orders", Partitions: 2},
				embedded.Topic{Name: "payments", Partitions: 2},
				embedded.Topic{Name: "audit", Partitions: 1})
			cfg := config(cluster.Addrs(), "g", "orders")
			set(&cfg)

			var a *member
			entered, release := make(chan struct{}), make(chan struct{})
			cfg.Callbacks = callbacks.Funcs{
				OnAssign: func(_ context.Context, assignment *callbacks.Assignment) error {
					if assignment.Added[0].Topic != "orders" {
						return nil
					}
					close(entered)
					<-release
					return a.Subscribe([]string{"payments"}, consumer.Pattern{})
				},
				OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
					if r.Removed[0].Topic != "orders" {
						return nil
					}
					return a.Subscribe([]string{"audit"}, consumer.Pattern{})
				},
			}
			a = newMember(t, "a", cfg)

			a.StartHandler(nil)
			<-entered
			if err := a.Subscribe([]string{"orders", "payments"}, consumer.Pattern{}); err != nil {
				t.Errorf("Subscribe during OnAssign = %v, want nil", err)
			}
			close(release)

			waitPartitions(a, "audit-0")
			a.Closes()
		})
	}
}

func TestConcurrentSubscribeCallsCauseFewRebalances(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, oneRecord, embedded.Topic{Name: "payments", Partitions: 1, Records: []int{1}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(1)
		generation := a.Stats().Generation
		subscriptions := [][]string{{"payments"}, {"orders", "payments"}, {"payments", "nothing"}, {"orders"}}

		began := time.Now()
		var changes sync.WaitGroup
		for range 8 {
			changes.Go(func() {
				for _, topics := range subscriptions {
					if err := a.Subscribe(topics, consumer.Pattern{}); err != nil {
						t.Errorf("Subscribe(%q) = %v, want nil", topics, err)
					}
				}
			})
		}
		changes.Wait()
		subscribe(a, "payments")
		took := time.Since(began)

		// The last call wins.
		waitPartitions(a, "payments-0")
		a.WaitRecords(2)

		// The consumer combines the changes made within 100 ms. Each revocation
		// needs a second rebalance round.
		most := 2 * int32(2+took/(100*time.Millisecond))
		if n := a.Stats().Generation - generation; n > most {
			t.Errorf("33 changes within %v caused %d rebalances, want at most %d", took, n, most)
		}
		a.Closes()
	})
}

// Members keep changing their subscriptions while other members join and leave.
func TestSubscribeDuringRebalancesSkipsAndRepeatsNoRecord(t *testing.T) {
	for name, set := range apitest.Runnable(t, rebalanceKinds()) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t,
				embedded.Topic{Name: "orders", Partitions: 3, Records: []int{20}},
				embedded.Topic{Name: "payments", Partitions: 3, Records: []int{20}},
				embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{20}})
			cfg := config(cluster.Addrs(), "g", "orders")
			set(&cfg)
			rng := rand.New(rand.NewPCG(7, 1))

			var all, running []*member
			join := func() {
				m := start(t, fmt.Sprint("m", len(all)), cfg, func(context.Context, *consumer.Message) error {
					time.Sleep(time.Millisecond)
					return nil
				})
				all = append(all, m)
				running = append(running, m)
			}
			join()
			join()
			for _, m := range all {
				m.Polls("a member id", func() bool { return m.Stats().Member != "" })
			}

			for range 12 {
				switch n := rng.IntN(6); {
				case n == 0 && len(running) < 4:
					join()
				case n == 1 && len(running) > 1:
					running[0].Closes()
					running = running[1:]
				default:
					subscribeAtRandom(running[rng.IntN(len(running))], rng)
				}
				time.Sleep(time.Duration(rng.IntN(120)) * time.Millisecond)
			}

			// Finally, every member subscribes to all three topics.
			others := consumer.Pattern{Match: []string{"pay.*|tenant-.*"}}
			for _, m := range running {
				m.Polls("a member id", func() bool { return m.Stats().Member != "" })
				if err := m.Subscribe([]string{"orders"}, others); err != nil {
					t.Errorf("%s: Subscribe = %v, want nil", m.Name, err)
				}
			}

			embeddedtest.Eventually(t, "each partition has one owner", func() bool {
				owned := 0
				for _, m := range running {
					owned += strategy.Count(m.Owned())
				}
				return owned == 8
			})
			apitest.OnceEach(t, 160, all...)
			for _, m := range running {
				m.Closes()
			}
			expectNoLoss(all...)
		})
	}
}

// subscribeAtRandom changes the subscription of a member, which may not be
// running yet.
func subscribeAtRandom(m *member, rng *rand.Rand) {
	m.T.Helper()
	var pattern consumer.Pattern
	if rng.IntN(2) == 0 {
		pattern.Match = []string{"tenant-.*", "pay.*"}
	}
	choices := [][]string{{"orders"}, {"payments"}, {"orders", "payments"}, {"tenant-a", "missing"}}
	topics := choices[rng.IntN(len(choices))]

	if err := m.Subscribe(topics, pattern); err != nil && !errors.Is(err, consumer.ErrNotRunning) {
		m.T.Errorf("%s: Subscribe(%q, %+v) = %v, want nil or ErrNotRunning", m.Name, topics, pattern, err)
	}
}
