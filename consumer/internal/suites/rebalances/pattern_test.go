package rebalances

import (
	"context"
	"errors"
	"slices"
	"strings"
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

// patternConfig subscribes to the topics that start with "tenant-" and do not
// end in "-dead".
func patternConfig(cluster *embedded.Cluster) consumer.Config {
	cfg := config(cluster.Addrs(), "g")
	cfg.Pattern = consumer.Pattern{Match: []string{"tenant-.*"}, Exclude: []string{".*-dead"}}
	return cfg
}

// Topics are created, grown, deleted and recreated while others are read.
func TestPatternFollowsTopics(t *testing.T) {
	tests := map[string][]strategy.Assignor{"cooperative": nil, "eager": {roundrobin.Assignor{}}}

	for name, assignors := range apitest.Runnable(t, tests) {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t,
				embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{3}},
				embedded.Topic{Name: "tenant-b-dead", Partitions: 1, Records: []int{1}},
				embedded.Topic{Name: "other", Partitions: 1, Records: []int{1}},
				embedded.Topic{Name: "my-tenant-c", Partitions: 1, Records: []int{1}})
			cfg := patternConfig(cluster)
			cfg.Assignors = assignors
			cfg.Start.From = callbacks.FromLatest
			if apitest.BrokerAssigns(t) {
				cfg.ServerAssignor = "range" // gives each member a part of each topic
			}

			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)
			b := start(t, "b", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)

			// A new topic is read from its beginning, although Start is latest.
			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "tenant-c", Partitions: 2, Records: []int{5}})
			a.WaitOwned(2)
			b.WaitOwned(2)
			apitest.OnceEach(t, 10, a, b)
			both := []string{"tenant-a", "tenant-c"}
			a.Sees("the addition of tenant-c", func(e consumer.Event) bool {
				matched, ok := e.(consumer.TopicsMatched)
				return ok && slices.Equal(matched.Topics, both) &&
					slices.Equal(matched.Added, []string{"tenant-c"}) && len(matched.Removed) == 0
			})
			if got := a.Stats().Topics; !slices.Equal(got, both) {
				t.Errorf("Topics = %q, want %q", got, both)
			}

			if err := embeddedtest.Admin(t, cluster).CreatePartitions("tenant-c", 4, nil, false); err != nil {
				t.Fatal(err)
			}
			a.WaitOwned(3)
			b.WaitOwned(3)

			apitest.DeleteTopic(t, cluster, "tenant-a")
			isLoss := func(call string) bool { return strings.HasPrefix(call, "lost(deleted) tenant-a-") }
			for _, m := range []*member{a, b} {
				m.Wait("the loss", func() bool { return slices.ContainsFunc(m.Log, isLoss) })
				m.WaitOwned(2)
			}
			a.Sees("the removal of tenant-a", func(e consumer.Event) bool {
				matched, ok := e.(consumer.TopicsMatched)
				return ok && slices.Equal(matched.Topics, []string{"tenant-c"}) &&
					slices.Equal(matched.Removed, []string{"tenant-a"})
			})

			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{7}})
			apitest.OnceEach(t, 24, a, b)

			for _, m := range []*member{a, b} {
				if err := m.Ready(); err != nil {
					t.Errorf("%s: Ready = %v, want nil", m.Name, err)
				}
				m.Closes()
				for _, unmatched := range []string{"dead", "other", "my-tenant"} {
					if got := strings.Join(m.Noted(), "; "); strings.Contains(got, unmatched) {
						t.Errorf("%s: callbacks = %q, want none for a topic with %q", m.Name, got, unmatched)
					}
				}
			}
		})
	}
}

// A topic is recreated between two metadata refreshes.
func TestPatternNoticesARecreatedTopic(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{5}})
		cfg := patternConfig(cluster)
		cfg.TopicInterval = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)

		apitest.DeleteTopic(t, cluster, "tenant-a")
		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{7}})
		if err := a.RefreshTopics(t.Context()); err != nil {
			t.Fatal(err)
		}

		const loss = "lost(deleted) tenant-a-0 tenant-a-1"
		waitCallback(a, loss)
		a.Wait("14 records after the loss", func() bool { return len(a.Records)-a.Marks[loss] >= 14 })
		a.Closes()
	})
}

func TestMemberWhosePatternMatchesNothingStaysInTheGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "other", Partitions: 1})
		a := start(t, "a", patternConfig(cluster), nil)
		b := start(t, "b", patternConfig(cluster), nil)

		for _, m := range []*member{a, b} {
			m.Sees("a report that nothing matches", func(e consumer.Event) bool {
				matched, ok := e.(consumer.TopicsMatched)
				return ok && len(matched.Topics) == 0
			})
			m.BecomesReady()
			if got := m.Stats(); got.State != "stable" || len(got.Topics) > 0 || len(got.Owned) > 0 {
				t.Errorf("%s: Stats = %+v, want stable, without topics or partitions", m.Name, got)
			}
		}

		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "tenant-a", Partitions: 2, Records: []int{4}})
		apitest.OnceEach(t, 8, a, b)
		a.WaitOwned(1)
		b.WaitOwned(1)
		a.Closes()
		b.Closes()
	})
}

// Config.Topics can add topics that the pattern does not select: excluded,
// internal and missing topics.
func TestListedTopicsAddToThePattern(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t,
			embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{1}},
			embedded.Topic{Name: "tenant-b-dead", Partitions: 1, Records: []int{1}},
			embedded.Topic{Name: "__internal", Partitions: 1, Records: []int{1}})
		cfg := patternConfig(cluster)
		cfg.Topics = []string{"tenant-b-dead", "__internal", "later"}
		cfg.Pattern.Match = []string{".*"}

		a := start(t, "a", cfg, nil)
		a.WaitRecords(3)
		a.Sees("TopicMissing", func(e consumer.Event) bool { return e == consumer.TopicMissing{Topic: "later"} })

		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "later", Partitions: 1, Records: []int{1}})
		a.WaitRecords(4)
		a.Sees("TopicFound", func(e consumer.Event) bool {
			return e == consumer.TopicFound{Topic: "later", Partitions: 1}
		})

		apitest.DeleteTopic(t, cluster, "later")
		waitCallback(a, "lost(deleted) later-0")
		a.Sees("TopicsMatched without the listed topics", func(e consumer.Event) bool {
			matched, ok := e.(consumer.TopicsMatched)
			return ok && slices.Equal(matched.Topics, []string{"tenant-a"})
		})
	})
}

// Periodic refreshes are off. One member calls RefreshTopics, and the other
// refreshes because of the rebalance.
func TestRefreshTopicsFindsANewTopicForTheWholeGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 2})
		cfg := patternConfig(cluster)
		cfg.TopicInterval = time.Hour
		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		b := start(t, "b", cfg, nil)
		a.WaitOwned(1)
		b.WaitOwned(1)

		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "tenant-b", Partitions: 2, Records: []int{3}})
		if err := a.RefreshTopics(t.Context()); err != nil {
			t.Fatalf("RefreshTopics = %v, want nil", err)
		}
		a.WaitOwned(2)
		b.WaitOwned(2)
		apitest.OnceEach(t, 6, a, b)

		ctx, cancel := context.WithCancelCause(t.Context())
		cause := errors.New("enough")
		cancel(cause)
		if err := a.RefreshTopics(ctx); !errors.Is(err, cause) {
			t.Errorf("RefreshTopics with a cancelled context = %v, want its cause %q", err, cause)
		}

		a.Closes()
		if err := a.RefreshTopics(t.Context()); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("RefreshTopics after Run = %v, want ErrNotRunning", err)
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

		requested, release := apitest.Hold(cluster.Fake(), kmsg.Metadata)
		defer close(release)
		result := make(chan error, 1)
		go func() { result <- a.RefreshTopics(context.Background()) }()
		<-requested
		a.Closes()

		select {
		case err := <-result:
			if !errors.Is(err, consumer.ErrNotRunning) {
				t.Errorf("RefreshTopics = %v, want ErrNotRunning", err)
			}
		case <-time.After(embeddedtest.Patience):
			t.Error("RefreshTopics still waits after Close, want ErrNotRunning")
		}
	})
}

// A Metadata request that names no topic covers all of them.
func TestPatternRefreshesAllTopicsInOneRequest(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "tenant-a", Partitions: 1, Records: []int{1}})
		for i := range 40 {
			apitest.CreateTopic(t, cluster, embedded.Topic{Name: "other-" + strings.Repeat("x", i+1), Partitions: 1})
		}
		cfg := patternConfig(cluster)
		cfg.TopicInterval = 20 * time.Millisecond

		a := start(t, "a", cfg, nil)
		a.WaitRecords(1) // from here on, only topic refreshes request metadata

		refreshes := observe(t, cluster, kmsg.Metadata)
		embeddedtest.Forbid(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.Metadata}, Observe: true, Count: -1,
			When: func(r kmsg.Request) bool { return len(r.(*kmsg.MetadataRequest).Topics) > 0 },
		})
		a.Polls("metadata refreshes", func() bool { return refreshes.Hits() > 5 })
	})
}
