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
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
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
func waitPartitions(m *member, want ...string) {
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
	for name, mode := range apitest.Runnable(t, modes()) {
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
			waitPartitions(a, "payments-0")
			a.WaitRecords(7)
			if err := a.Subscribe([]string{"payments", "payments"}, consumer.Pattern{Match: []string{"tenant-.*"}}); err != nil {
				t.Fatal(err)
			}
			waitPartitions(a, "payments-0", "tenant-a-0")
			a.WaitRecords(12)
			if got := a.Stats(); !slices.Equal(got.Topics, []string{"payments", "tenant-a"}) || got.Member != id {
				t.Errorf("%s was %s; %v", got.Member, id, got.Topics)
			}
			if err := a.Subscribe([]string{"orders", "tenant-a"}, consumer.Pattern{}); err != nil {
				t.Fatal(err)
			}
			waitPartitions(a, "orders-0", "tenant-a-0")
			a.Closes()
			if log := strings.Join(a.Noted(), "; "); strings.Contains(log, "lost") {
				t.Error(log)
			}
			apitest.OnceEach(t, 12, a) // the resubscribed topic repeats no record
		})
	}
}

// An invalid subscription changes nothing.
func TestSubscribeRefused(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		cfg := config(cluster.Addrs(), "g", "orders")
		a := newMember(t, "a", cfg)
		if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("before Run: %v", err)
		}
		a.StartHandler(nil)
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
		a.Closes()
		if err := a.Subscribe([]string{"orders"}, consumer.Pattern{}); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("after Run: %v", err)
		}
	})
}

// A callback and another goroutine both call Subscribe while that callback
// runs.
func TestSubscribeInCallback(t *testing.T) {
	for name, mode := range apitest.Runnable(t, modes()) {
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
			a.StartHandler(nil)
			<-entered
			if err := a.Subscribe([]string{"orders", "payments"}, consumer.Pattern{}); err != nil {
				t.Error(err)
			}
			close(release)
			waitPartitions(a, "audit-0")
			a.Closes()
		})
	}
}

// Concurrent Subscribe calls cause few rebalances, and the last call wins.
func TestSubscribeConcurrently(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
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
		waitPartitions(a, "payments-0")
		a.WaitRecords(2)
		// The consumer combines the changes made within 100 ms. Each revocation
		// needs a second rebalance round.
		if n, most := a.Stats().Generation-before, 2*int32(2+took/(100*time.Millisecond)); n > most {
			t.Errorf("%d rebalances for 33 changes within %v", n, took)
		}
		a.Closes()
	})
}

// Members keep changing their subscriptions while other members join and leave.
// Every record must be read once, and no partition may be lost.
func TestSubscribeWhileOthersComeAndGo(t *testing.T) {
	for name, mode := range apitest.Runnable(t, modes()) {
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
				m.Polls("it runs", func() bool { return m.Stats().Member != "" })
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
					running[0].Closes()
					running = running[1:]
				default:
					subscribe(running[rng.IntN(len(running))])
				}
				time.Sleep(time.Duration(rng.IntN(120)) * time.Millisecond)
			}
			for _, m := range running {
				m.Polls("it runs", func() bool { return m.Stats().Member != "" })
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
			apitest.OnceEach(t, 160, all...)
			for _, m := range running {
				m.Closes()
			}
			for _, m := range all {
				if log := strings.Join(m.Noted(), "; "); strings.Contains(log, "lost") {
					t.Errorf("%s: %s", m.Name, log)
				}
			}
		})
	}
}

func create(t *testing.T, cluster *embedded.Cluster, topic embedded.Topic) {
	t.Helper()
	if err := cluster.Create(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}

// patternConfig subscribes to the topics that start with "tenant-" and do not
// end in "-dead".
func patternConfig(cluster *embedded.Cluster) consumer.Config {
	cfg := config(cluster.Addrs(), "g")
	cfg.Pattern = consumer.Pattern{Match: []string{"tenant-.*"}, Exclude: []string{".*-dead"}}
	return cfg
}

// Topics are created, grown, deleted and recreated while others are read.
func TestPatternFollowsTopics(t *testing.T) {
	cases := map[string][]strategy.Assignor{"cooperative": nil, "eager": {roundrobin.Assignor{}}}
	for name, assignors := range apitest.Runnable(t, cases) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{3}},
				embedded.Topic{Name: "tenant-b-dead", Partitions: 1, Records: []int{1}},
				embedded.Topic{Name: "other", Partitions: 1, Records: []int{1}},
				embedded.Topic{Name: "my-tenant-c", Partitions: 1, Records: []int{1}})
			cfg := patternConfig(cluster)
			cfg.Assignors, cfg.Start.From = assignors, callbacks.FromLatest
			if apitest.BrokerAssigns(t) {
				cfg.ServerAssignor = "range" // gives each member a part of each topic
			}
			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			b := start(t, "b", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)

			// A new topic is read from its beginning, although Start is latest.
			create(t, cluster, embedded.Topic{Name: "tenant-c", Partitions: 2, Records: []int{5}})
			a.WaitOwned(2)
			b.WaitOwned(2)
			apitest.OnceEach(t, 10, a, b)
			a.Sees("the news", func(e consumer.Event) bool {
				m, ok := e.(consumer.TopicsMatched)
				return ok && slices.Equal(m.Topics, []string{"tenant-a", "tenant-c"}) &&
					slices.Equal(m.Added, []string{"tenant-c"}) && len(m.Removed) == 0
			})
			if got := a.Stats().Topics; !slices.Equal(got, []string{"tenant-a", "tenant-c"}) {
				t.Errorf("subscribes to %v", got)
			}

			admin := embeddedtest.Admin(t, cluster)
			if err := admin.CreatePartitions("tenant-c", 4, nil, false); err != nil {
				t.Fatal(err)
			}
			a.WaitOwned(3)
			b.WaitOwned(3)

			apitest.DeleteTopic(t, cluster, "tenant-a")
			for _, m := range []*member{a, b} {
				m.Wait("the loss", func() bool {
					return slices.ContainsFunc(m.Log, func(l string) bool {
						return strings.HasPrefix(l, "lost(deleted) tenant-a-")
					})
				})
				m.WaitOwned(2)
			}
			a.Sees("the news", func(e consumer.Event) bool {
				m, ok := e.(consumer.TopicsMatched)
				return ok && slices.Equal(m.Topics, []string{"tenant-c"}) &&
					slices.Equal(m.Removed, []string{"tenant-a"})
			})
			create(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{7}})
			apitest.OnceEach(t, 24, a, b)
			for _, m := range []*member{a, b} {
				if err := m.Ready(); err != nil {
					t.Error(err)
				}
				m.Closes()
				for _, l := range m.Noted() {
					if strings.Contains(l, "dead") || strings.Contains(l, "other") || strings.Contains(l, "my-tenant") {
						t.Errorf("%s: %s", m.Name, l)
					}
				}
			}
		})
	}
}

// A topic is recreated between two metadata refreshes.
func TestPatternRecreatedTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{5}})
		cfg := patternConfig(cluster)
		cfg.TopicInterval = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		apitest.DeleteTopic(t, cluster, "tenant-a")
		create(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{7}})
		if err := a.RefreshTopics(t.Context()); err != nil {
			t.Fatal(err)
		}
		const loss = "lost(deleted) tenant-a-0 tenant-a-1"
		a.Wait("the loss", func() bool { return slices.Contains(a.Log, loss) })
		a.Wait("all of the new one", func() bool { return len(a.Records)-a.Marks[loss] >= 14 })
		a.Closes()
	})
}

// A member whose pattern matches nothing reports that, and stays in the group.
func TestPatternMatchesNothing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "other", Partitions: 1})
		a := start(t, "a", patternConfig(cluster), nil)
		b := start(t, "b", patternConfig(cluster), nil)
		for _, m := range []*member{a, b} {
			m.Sees("that nothing matches", func(e consumer.Event) bool {
				matched, ok := e.(consumer.TopicsMatched)
				return ok && len(matched.Topics) == 0
			})
			m.BecomesReady()
			if s := m.Stats(); s.State != "stable" || len(s.Topics) > 0 || len(s.Owned) > 0 {
				t.Errorf("%+v", s)
			}
		}
		create(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{4}})
		apitest.OnceEach(t, 8, a, b)
		a.WaitOwned(1)
		b.WaitOwned(1)
		a.Closes()
		b.Closes()
	})
}

// Config.Topics can add topics that the pattern does not select: excluded,
// internal and missing topics.
func TestPatternBesideTopics(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{1}},
			embedded.Topic{Name: "tenant-b-dead", Partitions: 1, Records: []int{1}},
			embedded.Topic{Name: "__internal", Partitions: 1, Records: []int{1}})
		cfg := patternConfig(cluster)
		cfg.Topics = []string{"tenant-b-dead", "__internal", "later"}
		cfg.Pattern.Match = []string{".*"}
		a := start(t, "a", cfg, nil)
		a.WaitRecords(3)
		a.Sees("that one is missing", func(e consumer.Event) bool { return e == consumer.TopicMissing{Topic: "later"} })
		create(t, cluster, embedded.Topic{Name: "later", Partitions: 1, Records: []int{1}})
		a.WaitRecords(4)
		a.Sees("that it is there", func(e consumer.Event) bool {
			return e == consumer.TopicFound{Topic: "later", Partitions: 1}
		})
		apitest.DeleteTopic(t, cluster, "later")
		a.Wait("the loss", func() bool { return slices.Contains(a.Log, "lost(deleted) later-0") })
		a.Sees("that only the pattern's are the pattern's", func(e consumer.Event) bool {
			m, ok := e.(consumer.TopicsMatched)
			return ok && slices.Equal(m.Topics, []string{"tenant-a"})
		})
	})
}

// Periodic refreshes are off. One member calls RefreshTopics, and the other
// refreshes because of the rebalance.
func TestRefreshTopics(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 2})
		cfg := patternConfig(cluster)
		cfg.TopicInterval = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)
		create(t, cluster, embedded.Topic{Name: "tenant-b", Partitions: 2, Records: []int{3}})
		if err := a.RefreshTopics(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.WaitOwned(2)
		b.WaitOwned(2)
		apitest.OnceEach(t, 6, a, b)

		ctx, cancel := context.WithCancelCause(t.Context())
		away := errors.New("enough")
		cancel(away)
		if err := a.RefreshTopics(ctx); !errors.Is(err, away) {
			t.Errorf("with a context that has ended: %v", err)
		}
		a.Closes()
		if err := a.RefreshTopics(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("when Run has ended: %v", err)
		}
	})
}

// RefreshTopics returns when Run ends, even if the brokers do not respond.
func TestRefreshTopicsEndsWithRun(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 1})
		cfg := patternConfig(cluster)
		cfg.TopicInterval = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(1)
		synctest.Wait() // each new connection begins with a Metadata request
		asked, release := apitest.Hold(cluster.Fake(), kmsg.Metadata)
		defer close(release)
		result := make(chan error, 1)
		go func() { result <- a.RefreshTopics(context.Background()) }()
		<-asked
		a.Closes()
		select {
		case err := <-result:
			if !errors.Is(err, consumer.ErrNotRunning) {
				t.Error(err)
			}
		case <-time.After(embeddedtest.Patience):
			t.Error("it does not return")
		}
	})
}

// One Metadata request covers all topics.
func TestPatternAsksOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{1}})
		for i := range 40 {
			create(t, cluster, embedded.Topic{Name: "other-" + strings.Repeat("x", i+1), Partitions: 1})
		}
		cfg := patternConfig(cluster)
		cfg.TopicInterval = 20 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(1) // from here on, only topic refreshes request metadata
		fake := cluster.Fake()
		all := embeddedtest.Inject(t, fake, kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Observe: true, Count: -1})
		embeddedtest.Forbid(t, fake, kfake.Fault{Keys: []kmsg.Key{kmsg.Metadata}, Observe: true, Count: -1,
			When: func(r kmsg.Request) bool { return len(r.(*kmsg.MetadataRequest).Topics) > 0 }})
		a.Polls("looks", func() bool { return all.Hits() > 5 })
	})
}
