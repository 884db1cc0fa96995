package delivery

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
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

// eager returns a configuration for the eager protocol, in which every
// rebalance revokes all partitions.
func eager(cluster *embedded.Cluster) consumer.Config {
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
	return cfg
}

// comesBack revokes the member's only partition and assigns it again.
func comesBack(m *member) {
	m.T.Helper()
	assigned := func() (n int) {
		for _, what := range m.Log {
			if strings.HasPrefix(what, "assign ") {
				n++
			}
		}
		return n
	}
	m.Mu.Lock()
	before := assigned()
	m.Mu.Unlock()
	if err := m.Rejoin("to have it back"); err != nil {
		m.T.Fatal(err)
	}
	m.Wait("the partition to come back", func() bool { return assigned() > before })
	m.Polls("it to be read", func() bool { return len(m.Stats().Partitions) == 1 })
}

// A pause ends when the partition is revoked, even if the same member gets it
// back.
func TestPauseIsOverWhenItComesBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{1}})
		a := start(t, "a", eager(cluster), nil)
		a.WaitRecords(1)
		if err := a.Pause(at(0)); err != nil {
			t.Fatal(err)
		}
		comesBack(a)
		embeddedtest.Produce(t, cluster, "orders", 0, 1)
		a.WaitRecords(2)
	})
}

// A revocation discards an uncommitted seek. The partition resumes at the
// committed offset, and lower commits have no effect.
func TestSeekIsOverWhenItComesBack(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := eager(cluster)
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)
		commit := func(offset int64) {
			t.Helper()
			if err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{at(0): {Offset: offset}}); err != nil {
				t.Fatal(err)
			}
		}
		commit(10)
		if err := errors.Join(a.Pause(at(0)), a.Seek(at(0), apitest.FromOffset(3))); err != nil {
			t.Fatal(err)
		}
		comesBack(a)
		a.Polls("the position to be known", func() bool { p, _ := a.Position(at(0)); return p >= 0 })
		if p, err := a.Position(at(0)); p != 10 || err != nil {
			t.Errorf("the position is %d (%v)", p, err)
		}
		commit(11)
		commit(5) // a lower commit has no effect
		a.Closes()
		if got := a.Handled(); len(got) != 10 {
			t.Errorf("handled %q", got)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@11")
	})
}

// OnAssign seeks and then fails. Its retry succeeds without a seek, so the
// first seek must have no effect.
func TestSeekInOnAssignThatFails(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.RetryAssign = true
		var a *member
		var failed atomic.Bool
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
			if failed.CompareAndSwap(false, true) {
				return errors.Join(a.Seek(at(0), apitest.FromOffset(4)), a.Pause(at(0)), errors.New("not yet"))
			}
			return nil
		}}
		a = newMember(t, "a", cfg)
		a.StartHandler(nil)
		a.WaitRecords(10)
		if got := a.Handled(); got[0] != "orders-0@0" {
			t.Errorf("it begins with %s", got[0])
		}
	})
}

// TestSeekWhileItGoes seeks during a revocation, when the offset for the last
// commit may already have been chosen.
func TestSeekWhileItGoes(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		entered := make(chan struct{})
		stopping := make(chan struct{})
		release := make(chan struct{})
		a := newMember(t, "a", config(cluster.Addrs(), "g", "orders"))
		a.StartHandler(func(_ context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				close(entered)
				<-stopping
				a.Polls("the end to begin", func() bool { return a.Seek(at(0), apitest.FromOffset(0)) != nil })
				refused(t, "a seek", a.Seek(at(0), apitest.FromOffset(0)))
				<-release
			}
			return nil
		})
		<-entered
		a.Stop()
		a.Polls("the end", func() bool { return a.Ready() != nil })
		close(stopping)
		close(release)
		if err := a.Result(); err != nil {
			t.Error(err)
		}
	})
}

// A paused partition seeks to its earliest record. That offset is committed
// although no record is delivered.
func TestSeekBackToWhatIsNotKnown(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		waitRecordsAndClose(start(t, "before", config(cluster.Addrs(), "g", "orders"), nil), 10)
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitOwned(1)
		embeddedtest.Produce(t, cluster, "orders", 0, 5)
		a.WaitRecords(5)
		if err := errors.Join(a.Pause(at(0)), a.Seek(at(0), callbacks.Start{From: callbacks.FromEarliest})); err != nil {
			t.Fatal(err)
		}
		a.Polls("the new place to be committed", func() bool { return a.Stats().Partitions[0].Committed == 0 })
		a.Closes()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@0")
	})
}

// After a backward seek, the commit of the new position fails once and must be
// retried.
func TestSeekBackIsCommittedAgain(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(10)
		a.Polls("it to be committed", func() bool { return a.Stats().Partitions[0].Committed == 10 })
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.OffsetMetadataTooLarge, Count: 1,
		})
		if err := errors.Join(a.Pause(at(0)), a.Seek(at(0), apitest.FromOffset(3))); err != nil {
			t.Fatal(err)
		}
		a.Sees("the refusal", func(e consumer.Event) bool { _, ok := e.(consumer.CommitFailed); return ok })
		a.Polls("the new place to be committed", func() bool { return a.Stats().Partitions[0].Committed == 3 })
		a.Closes()
		apitest.ExpectNextMemberBegins(t, cluster, "orders-0@3")
	})
}

// An offsetCounter is a Sarama interceptor that counts its calls by offset.
type offsetCounter [100]atomic.Int32

func (c *offsetCounter) OnConsume(m *sarama.ConsumerMessage) { c[m.Offset].Add(1) }

// Interceptors see each record once, even after GiveBack.
func TestShownOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = embeddedtest.NewConfig()
		var shown offsetCounter
		cfg.Sarama.Consumer.Interceptors = []sarama.ConsumerInterceptor{&shown}
		m := readAhead(t, cluster, cfg, 10)
		for range 3 {
			m.PollOnce(4)
			m.GiveBack()
		}
		for n := 0; n < 10; {
			for _, b := range m.PollOnce(3) {
				n += len(b.Messages)
			}
		}
		m.Processed()
		for offset := range 10 {
			if n := shown[offset].Load(); n != 1 {
				t.Errorf("offset %d was shown %d times", offset, n)
			}
		}
		m.ClosePolled()
	})
}

// A Poll right after a Seek returns no record from the old position, even if a
// pause ends at the same time.
func TestSeekIsHeededAtOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{100}})
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 100)
		for i := range int64(50) {
			to := 10 + i%7
			err := m.Seek(at(0), apitest.FromOffset(to))
			if i%2 == 1 {
				err = errors.Join(err, m.Pause(at(0)), m.Resume(at(0)))
			}
			if err != nil {
				t.Fatal(err)
			}
			b := m.PollOnce(2)[0]
			if got := b.Messages[0].Offset; got != to {
				t.Fatalf("after a seek to %d comes %d", to, got)
			}
			if i%3 == 0 {
				m.GiveBack()
			}
		}
		m.Processed()
		m.ClosePolled()
	})
}

// The application calls Seek while it holds polled records. GiveBack must not
// redeliver those records.
func TestGiveBackAfterSeek(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{20}})
		m := readAhead(t, cluster, config(cluster.Addrs(), "g", "orders"), 20)
		m.PollOnce(5)
		if err := m.Seek(at(0), apitest.FromOffset(15)); err != nil {
			t.Fatal(err)
		}
		m.GiveBack()
		var got []int64
		for len(got) < 5 {
			for _, r := range m.PollOnce(3)[0].Messages {
				got = append(got, r.Offset)
			}
		}
		if !slices.Equal(got, []int64{15, 16, 17, 18, 19}) {
			t.Errorf("after the seek come %v", got)
		}
		m.Processed()
		m.ClosePolled()
	})
}

func TestSeekOutlivesClose(t *testing.T) {
	at := strategy.TopicPartition{Topic: "orders"}
	for name, c := range map[string]struct {
		to   callbacks.Start
		want int64
	}{
		"earliest": {callbacks.Start{From: callbacks.FromEarliest}, 0},
		"latest":   {callbacks.Start{From: callbacks.FromLatest}, 15},
		"time":     {callbacks.Start{From: callbacks.FromTimestamp, Time: time.UnixMilli(1)}, 0},
		"offset":   {callbacks.Start{From: callbacks.FromOffset, Offset: 3}, 3},
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
			cfg := config(cluster.Addrs(), "g", "orders")
			m := start(t, "a", cfg, nil)
			m.WaitRecords(10)
			if err := errors.Join(m.Pause(at), cluster.Produce(t.Context(), "orders", 0, 5),
				m.Seek(at, c.to)); err != nil {
				t.Fatal(err)
			}
			m.Closes()
			if got := saramaHandlerStart(t, cluster, 0); got != c.want {
				t.Errorf("committed %d, want %d", got, c.want)
			}
		})
		embeddedtest.RunVirtual(t, name+" in OnAssign", func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{15}})
			cfg := config(cluster.Addrs(), "g", "orders")
			var m *member
			cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
				return errors.Join(m.Pause(at), m.Seek(at, c.to), m.Close())
			}}
			m = newMember(t, "a", cfg)
			m.StartHandler(nil)
			if err := m.Result(); err != nil {
				t.Error(err)
			}
			if got := saramaHandlerStart(t, cluster, 0); got != c.want {
				t.Errorf("committed %d, want %d", got, c.want)
			}
		})
	}
}

func TestCloseReportsASeekThatIsLost(t *testing.T) {
	for key, err := range map[kmsg.Key]*kerr.Error{
		kmsg.ListOffsets: kerr.LeaderNotAvailable, kmsg.OffsetCommit: kerr.TopicAuthorizationFailed,
	} {
		embeddedtest.RunVirtual(t, key.Name(), func(t *testing.T) {
			loseSeek(t, kfake.Fault{Keys: []kmsg.Key{key}, Err: err, Count: -1})
		})
	}
}

func loseSeek(t *testing.T, fault kfake.Fault) {
	cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
	cfg := config(cluster.Addrs(), "g", "orders")
	cfg.CloseTimeout = 2 * time.Second
	m := start(t, "a", cfg, nil)
	m.WaitRecords(10)
	embeddedtest.Inject(t, cluster.Fake(), fault)
	if err := m.Seek(strategy.TopicPartition{Topic: "orders"},
		callbacks.Start{From: callbacks.FromEarliest}); err != nil {
		t.Fatal(err)
	}
	if err := m.CloseResult(); err == nil || !strings.Contains(err.Error(), "orders-0") ||
		!strings.Contains(err.Error(), "Seek") {
		t.Errorf("Close returned %v", err)
	}
}
