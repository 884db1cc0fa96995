package rebalances

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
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
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

var heldPartition = strategy.TopicPartition{Topic: "held"}

// holdOffset makes OffsetFetch report a pending commit for partition 0 of the
// topic "held", as an open transaction does.
func holdOffset(t *testing.T, c *embedded.Cluster) *kfake.FaultHandle {
	return embeddedtest.Inject(t, c.Fake(), kfake.Fault{
		Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "held", Partitions: []int32{0},
		Err: kerr.UnstableOffsetCommit, Count: -1,
		When: func(r kmsg.Request) bool { return r.(*kmsg.OffsetFetchRequest).RequireStable },
	})
}

// heldGroup sets up a group that has committed offset 3 for the partitions
// "held-0", "held-1" and "other-0". Each partition has one unread record.
func heldGroup(t *testing.T) (*embedded.Cluster, consumer.Config) {
	cluster := startCluster(t, embedded.Topic{Name: "held", Partitions: 2, Records: []int{3}},
		embedded.Topic{Name: "other", Partitions: 1, Records: []int{3}})
	cfg := config(cluster.Addrs(), "g", "held", "other")
	first := start(t, "first", cfg, nil)
	first.WaitRecords(9)
	first.Closes()
	embeddedtest.Produce(t, cluster, "held", 0, 1)
	embeddedtest.Produce(t, cluster, "held", 1, 1)
	embeddedtest.Produce(t, cluster, "other", 0, 1)
	return cluster, cfg
}

// inBothProtocols runs a test on virtual time under each group protocol.
func inBothProtocols(t *testing.T, test func(*testing.T, *embedded.Cluster, consumer.Config)) {
	for name, protocol := range map[string]consumer.GroupProtocol{
		"classic": consumer.GroupProtocolClassic, "consumer": consumer.GroupProtocolConsumer,
	} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster, cfg := heldGroup(t)
			cfg.GroupProtocol = protocol
			test(t, cluster, cfg)
		})
	}
}

// A heldHandler expects every claim to start at offset 3 or later.
type heldHandler struct {
	*member
	setups chan int // receives how many partitions each session claims
}

func (h heldHandler) Setup(s sarama.ConsumerGroupSession) error {
	h.setups <- len(s.Claims()["held"]) + len(s.Claims()["other"])
	s.MarkOffset("held", 0, 1, "") // ignored, as it is below the committed offset
	return nil
}

func (heldHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h heldHandler) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	if c.InitialOffset() < 3 {
		h.T.Errorf("the initial offset of %s-%d is %d", c.Topic(), c.Partition(), c.InitialOffset())
	}
	for r := range c.Messages() {
		h.NoteRecord(r.Topic, r.Partition, r.Offset)
		s.MarkMessage(r, "")
	}
	return nil
}

// startVia is like [start], but receives records through the named API, such as
// "Poll".
func startVia(t *testing.T, via string, cfg consumer.Config) (m *member, setups chan int) {
	if via == "Workers" {
		cfg.Workers = 2
	}
	m, setups = newMember(t, via, cfg), make(chan int, 10)
	note := func(_ context.Context, b *consumer.Batch) error {
		for i := range b.Messages {
			m.NoteRecord(b.At().Topic, b.At().Partition, b.Messages[i].Offset)
		}
		return nil
	}
	switch via {
	case "RunBatches":
		m.Go(func(ctx context.Context) error { return m.RunBatches(ctx, note) })
	case "SaramaHandler":
		m.Go(func(ctx context.Context) error {
			return consumer.SaramaHandler(heldHandler{m, setups}).Run(ctx, m.Consumer)
		})
	case "Poll":
		m.Go(func(ctx context.Context) error {
			for batches, err := m.Poll(ctx, 10); err == nil; batches, err = m.Poll(ctx, 10) {
				for _, b := range batches {
					_ = note(ctx, b)
				}
			}
			return m.Close()
		})
	default:
		m.StartHandler(nil)
	}
	t.Cleanup(func() { _ = m.Close() })
	return m, setups
}

// needsOffsets fails the test if OnAssign lacks a committed offset.
func needsOffsets(t *testing.T) callbacks.Callbacks {
	return callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if len(a.Committed) != strategy.Count(a.Added) {
			t.Errorf("OnAssign of %v has the offsets %v", a.Added, a.Committed)
		}
		return nil
	}}
}

func TestPendingOffsetDelaysOnlyItsPartition(t *testing.T) {
	tune.Slow(t)
	for _, via := range []string{"Run", "RunBatches", "Poll", "Workers", "SaramaHandler"} {
		t.Run(via, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				cfg.Callbacks, cfg.TopicInterval = needsOffsets(t), 0
				transaction := holdOffset(t, cluster)
				m, _ := startVia(t, via, cfg)
				m.WaitRecords(2)
				apitest.ExpectPending(t, m.Ready)
				if err := m.Subscribe([]string{"held"}, consumer.Pattern{}); err != nil {
					t.Fatal(err)
				}
				m.Wait("the revocation", func() bool { return slices.Contains(m.Log, "revoke other-0") })
				time.Sleep(3 * time.Minute)
				apitest.ExpectPending(t, m.Ready)
				transaction.Remove()
				apitest.TakesAtMost(t, time.Second, "starting", func() { m.WaitRecords(3) })
				m.Polls("readiness", func() bool { return m.Ready() == nil })
				m.Closes()
				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
				want := []string{"assign held-1 other-0", "revoke other-0", "assign held-0", "revoke held-0 held-1"}
				if got := m.Noted(); !slices.Equal(got, want) {
					t.Errorf("callbacks %q, want %q", got, want)
				}
			})
		})
	}
}

func TestBrieflyPendingOffsetKeepsAssignmentWhole(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "held", Err: kerr.UnstableOffsetCommit, Count: 4,
		})
		m := start(t, "a", cfg, nil)
		m.WaitRecords(3)
		if got := m.Noted(); len(got) != 1 {
			t.Errorf("callbacks %q, want one", got)
		}
	})
}

func TestPartitionWithPendingOffsetLeavesWithoutCallbacks(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		transaction := holdOffset(t, cluster)
		closed := start(t, "closed", cfg, nil)
		closed.WaitRecords(2)
		apitest.TakesAtMost(t, time.Second, "Close", closed.Closes)
		m := start(t, "a", cfg, nil)
		apitest.ExpectPending(t, m.Ready)
		if err := m.Subscribe([]string{"other"}, consumer.Pattern{}); err != nil {
			t.Fatal(err)
		}
		m.Polls("readiness", func() bool { return m.Ready() == nil })
		transaction.Remove()
		time.Sleep(time.Minute)
		if log := strings.Join(append(closed.Noted(), m.Noted()...), ", "); strings.Contains(log, "held-0") {
			t.Errorf("callbacks: %s", log)
		}
	})
}

// In an eager group, Setup must see every partition of its session.
func TestPendingOffsetInEagerGroup(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := heldGroup(t)
		cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
		transaction := holdOffset(t, cluster)
		m, setups := startVia(t, "SaramaHandler", cfg)
		m.WaitRecords(2)
		transaction.Remove()
		apitest.TakesAtMost(t, time.Second, "starting", func() { m.WaitRecords(3) })
		m.Closes()
		apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
		if len(setups) != 2 || <-setups != 2 || <-setups != 3 {
			t.Errorf("want a session of two partitions and one of three; callbacks %q", m.Noted())
		}
	})
}

func TestDeferredOnAssignFails(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		failure := errors.New("no state")
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			if _, held := a.Committed[heldPartition]; held {
				return failure
			}
			return nil
		}}
		transaction := holdOffset(t, cluster)
		m := start(t, "a", cfg, nil)
		m.WaitRecords(2)
		transaction.Remove()
		if err := m.Result(); !errors.Is(err, failure) || m.Count() != 0 || len(m.Handled()) != 2 {
			t.Errorf("Run returned %v after the callbacks %q and the records %q", err, m.Noted(), m.Handled())
		}
	})
}

func TestLossCancelsDeferredOnAssign(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		var once sync.Once
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, a *callbacks.Assignment) error {
			if _, held := a.Committed[heldPartition]; held {
				once.Do(func() {
					embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
						Keys: apitest.Heartbeats, TopLevel: true, Err: kerr.UnknownMemberID,
					})
					apitest.TakesAtMost(t, 10*time.Second, "cancelling", func() { <-ctx.Done() })
				})
			}
			return nil
		}}
		transaction := holdOffset(t, cluster)
		m := start(t, "a", cfg, nil)
		m.WaitRecords(2)
		transaction.Remove()
		m.Wait("the loss", func() bool { return slices.Contains(m.Log, "lost(expired) held-0 held-1 other-0") })
	})
}

// While the assignment of one topic keeps failing, another topic's partition is
// still revoked as usual.
func TestRevocationOvertakesFailingAssignment(t *testing.T) {
	tune.Slow(t)
	for _, fault := range []string{"OnAssign", "OffsetFetch"} {
		t.Run(fault, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				var failing atomic.Bool
				var attempts atomic.Int32
				fails := func(in string) bool { return in == fault && failing.Load() && attempts.Add(1) > 0 }
				cfg.Topics, cfg.RetryAssign = []string{"other"}, true
				cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
					if fails("OnAssign") {
						return errors.New("no database")
					}
					return nil
				}}
				if fault == "OffsetFetch" {
					embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
						Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "held", Err: kerr.CoordinatorLoadInProgress,
						Count: -1, When: func(kmsg.Request) bool { return fails("OffsetFetch") },
					})
				}
				m := start(t, "a", cfg, nil)
				m.WaitRecords(1)
				failing.Store(true)
				_ = m.Subscribe([]string{"held", "other"}, consumer.Pattern{})
				m.Polls("retries", func() bool { return attempts.Load() > 2 })
				_ = m.Subscribe([]string{"held"}, consumer.Pattern{})
				m.Wait("the revocation", func() bool { return slices.Contains(m.Log, "revoke other-0") })
				time.Sleep(2 * time.Minute)
				if m.Ready() == nil ||
					attempts.Load() > map[string]int32{"OnAssign": 25, "OffsetFetch": 400}[fault] {
					t.Errorf("after %d attempts, Ready returns %v", attempts.Load(), m.Ready())
				}
				failing.Store(false)
				m.WaitRecords(3)
				m.Polls("readiness", func() bool { return m.Ready() == nil })
				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
				if log := strings.Join(m.Noted(), ", "); strings.Contains(log, "lost") {
					t.Errorf("callbacks: %s", log)
				}
			})
		})
	}
}

// OffsetFetch is denied for two partitions. When access is restored, one
// partition's offset is pending in a transaction. That must not delay the other
// partition.
func TestPendingOffsetAmongRefusedOnes(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		var refused atomic.Int32
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			refused.Add(int32(len(a.Refused)))
			return nil
		}}
		acl := refuse(t, cluster, "held")
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)
		transaction := holdOffset(t, cluster)
		acl.Remove()
		m.WaitRecords(2)
		apitest.ExpectPending(t, m.Ready)
		transaction.Remove()
		m.WaitRecords(3)
		apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
		if refused.Load() != 2 {
			t.Errorf("OnAssign was told of %d refused offsets, want 2", refused.Load())
		}
	})
}

func startHeldReader(t *testing.T, cfg consumer.Config, ranges ...consumer.Range) (*consumer.Reader, *member) {
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cfg.Brokers, Group: cfg.Group, Sarama: cfg.Sarama, Logger: cfg.Logger, Ranges: ranges,
		CommitInterval: cfg.CommitInterval,
	})
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t, "reader", cfg) // this member never runs; it only collects the reader's records
	m.Go(func(ctx context.Context) error { return reader.Run(ctx, m.Recording(nil)) })
	t.Cleanup(func() { _ = reader.Close() })
	return reader, m
}

func TestReaderWithPendingOffset(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := heldGroup(t)
		transaction := holdOffset(t, cluster)
		reader, m := startHeldReader(t, cfg, consumer.Range{Topic: "held"})
		m.WaitRecords(1)
		apitest.ExpectPending(t, reader.Ready)
		time.Sleep(time.Second)
		renewals := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetCommit}, Observe: true, Count: -1,
		})
		time.Sleep(time.Minute)
		if renewals.Hits() < 3 {
			t.Errorf("the offset of held-1 was renewed %d times in a minute", renewals.Hits())
		}
		transaction.Remove()
		apitest.TakesAtMost(t, time.Second, "starting", func() { m.WaitRecords(2) })
		apitest.ExpectRecords(t, m, "held-0@3", "held-1@3")
	})
}

func TestReaderStartsOtherRangesWithoutCoordinator(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := heldGroup(t)
		outage := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1,
		})
		_, m := startHeldReader(t, cfg, consumer.Range{Topic: "held"},
			consumer.Range{Topic: "other", From: callbacks.Start{From: callbacks.FromOffset, Offset: 3}})
		m.WaitRecords(1)
		embeddedtest.Eventually(t, "a refusal", func() bool { return outage.Hits() > 0 })
		outage.Remove()
		m.WaitRecords(3)
	})
}

// After OnPrepare, a partition waits for a pending offset. OnDiscard must not
// run during that wait.
func TestPendingOffsetOfPreparedPartition(t *testing.T) {
	for outcome, ending := range map[string]func(*kfake.FaultHandle, *member){
		"assign":  func(transaction *kfake.FaultHandle, _ *member) { transaction.Remove() },
		"discard": func(_ *kfake.FaultHandle, b *member) { b.Closes() },
	} {
		embeddedtest.RunVirtual(t, outcome, func(t *testing.T) {
			cluster, cfg, _ := prepareGroup(t)
			transaction := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "orders", Err: kerr.UnstableOffsetCommit, Count: -1,
			})
			cfg, calls := warmUpWith(cfg, takes(time.Second))
			b := start(t, "b", cfg, nil)
			b.Polls("the wait", func() bool { return errors.Is(b.Ready(), sarama.ErrUnstableOffsetCommit) })
			ending(transaction, b)
			calls.await(t, 2, "prepare", "done", outcome)
		})
	}
}

// omitOffset makes OffsetFetch omit partition 0 of the topic "held".
func omitOffset(c *embedded.Cluster) (restore func()) {
	var restored atomic.Bool
	id := c.Fake().TopicInfo("held").TopicID
	c.Fake().ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		topics := r.(*kmsg.OffsetFetchRequest).Groups[0].Topics
		for i, topic := range topics {
			if !restored.Load() && (topic.Topic == "held" || topic.TopicID == id) {
				topics[i].Partitions = slices.DeleteFunc(topic.Partitions, func(p int32) bool { return p == 0 })
			}
		}
		return nil, nil, false
	})
	return func() { restored.Store(true) }
}

func TestOmittedOffsetDelaysOnlyItsPartition(t *testing.T) {
	tune.Slow(t)
	for _, via := range []string{"Run", "RunBatches", "Poll", "Workers", "SaramaHandler", "Reader"} {
		t.Run(via, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				restore := omitOffset(cluster)
				var m *member
				var client interface{ Ready() error }
				if via == "Reader" {
					client, m = startHeldReader(t, cfg, consumer.Range{Topic: "held"})
				} else {
					cfg.Topics = []string{"held"}
					m, _ = startVia(t, via, cfg)
					client = m
				}
				m.WaitRecords(1)
				time.Sleep(time.Minute)
				text := fmt.Sprint(client.Ready())
				if !strings.Contains(text, "held-0") || !strings.Contains(text, "OffsetFetch") {
					t.Errorf("Ready returned %s", text)
				}
				restore()
				m.WaitRecords(2)
				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3")
			})
		})
	}
}
