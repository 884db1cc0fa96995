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
	cluster := startCluster(t,
		embedded.Topic{Name: "held", Partitions: 2, Records: []int{3}},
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

// inBothProtocols runs a test with a [heldGroup], on virtual time, under each
// group protocol.
func inBothProtocols(t *testing.T, test func(*testing.T, *embedded.Cluster, consumer.Config)) {
	for _, protocol := range []consumer.GroupProtocol{consumer.GroupProtocolClassic, consumer.GroupProtocolConsumer} {
		embeddedtest.RunVirtual(t, string(protocol), func(t *testing.T) {
			cluster, cfg := heldGroup(t)
			cfg.GroupProtocol = protocol
			test(t, cluster, cfg)
		})
	}
}

// startVia is like [start], but receives records through the named API, such as
// "Poll".
func startVia(t *testing.T, api string, cfg consumer.Config) *member {
	if api == "Workers" {
		cfg.Workers = 2
	}
	m := newMember(t, api, cfg)

	switch api {
	case "RunBatches":
		m.Go(func(ctx context.Context) error {
			return m.RunBatches(ctx, func(_ context.Context, b *consumer.Batch) error {
				p := b.At()
				for i := range b.Messages {
					m.NoteRecord(p.Topic, p.Partition, b.Messages[i].Offset)
				}
				return nil
			})
		})
	case "Poll":
		m.Go(func(ctx context.Context) error {
			for {
				batches, err := m.Poll(ctx, 10)
				if err != nil {
					return m.Close()
				}
				m.NoteBatches(batches)
			}
		})
	default:
		m.StartHandler(nil)
	}

	t.Cleanup(func() { _ = m.Close() })
	return m
}

// startReader runs a reader in the group of cfg. The member never runs: it only
// collects the reader's records.
func startReader(t *testing.T, cfg consumer.Config, ranges ...consumer.Range) (*consumer.Reader, *member) {
	reader, err := consumer.NewReader(consumer.ReaderConfig{
		Brokers: cfg.Brokers, Group: cfg.Group, Sarama: cfg.Sarama, Logger: cfg.Logger, Ranges: ranges,
		CommitInterval: cfg.CommitInterval,
	})
	if err != nil {
		t.Fatal(err)
	}

	m := newMember(t, "reader", cfg)
	m.Go(func(ctx context.Context) error { return reader.Run(ctx, m.Recording(nil)) })
	t.Cleanup(func() { _ = reader.Close() })
	return reader, m
}

// requireOffsets fails the test if OnAssign lacks a committed offset.
func requireOffsets(t *testing.T) callbacks.Callbacks {
	return callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
		if len(a.Committed) != strategy.Count(a.Added) {
			t.Errorf("Committed in OnAssign = %v, want an offset for each of %v", a.Committed, a.Added)
		}
		return nil
	}}
}

func TestPendingOffsetDelaysOnlyItsPartition(t *testing.T) {
	tune.Slow(t)
	for _, api := range []string{"Run", "RunBatches", "Poll", "Workers"} {
		t.Run(api, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				cfg.Callbacks = requireOffsets(t)
				cfg.TopicInterval = 0
				transaction := holdOffset(t, cluster)

				m := startVia(t, api, cfg)
				m.WaitRecords(2)
				apitest.ExpectPending(t, m.Ready)

				// The wait blocks no revocation, and has no time limit.
				subscribe(m, "held")
				waitCallback(m, "revoke other-0")
				time.Sleep(3 * time.Minute)
				apitest.ExpectPending(t, m.Ready)

				transaction.Remove()
				apitest.TakesAtMost(t, time.Second, "starting", func() { m.WaitRecords(3) })
				m.BecomesReady()
				m.Closes()

				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
				want := []string{"assign held-1 other-0", "revoke other-0", "assign held-0", "revoke held-0 held-1"}
				if got := m.Noted(); !slices.Equal(got, want) {
					t.Errorf("callbacks = %q, want %q", got, want)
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

		expectCallbacks(m, 1)
	})
}

func TestPartitionWithPendingOffsetLeavesWithoutCallbacks(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		transaction := holdOffset(t, cluster)

		closed := start(t, "closed", cfg, nil)
		closed.WaitRecords(2)
		apitest.TakesAtMost(t, time.Second, "Close", closed.Closes)

		unsubscribed := start(t, "unsubscribed", cfg, nil)
		apitest.ExpectPending(t, unsubscribed.Ready)
		subscribe(unsubscribed, "other")
		unsubscribed.BecomesReady()
		transaction.Remove()
		time.Sleep(time.Minute) // time for a late OnAssign

		for _, m := range []*member{closed, unsubscribed} {
			if got := strings.Join(m.Noted(), "; "); strings.Contains(got, "held-0") {
				t.Errorf("%s: callbacks = %q, want none for held-0", m.Name, got)
			}
		}
	})
}

// In an eager group, Setup must see every partition of its session.
func TestPendingOffsetRestartsAnEagerSession(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := heldGroup(t)
		cfg.Assignors = []strategy.Assignor{roundrobin.Assignor{}}
		transaction := holdOffset(t, cluster)
		m := apitest.StartSarama(t, "a", cfg)
		m.WaitRecords(2)

		transaction.Remove()
		apitest.TakesAtMost(t, time.Second, "starting", func() { m.WaitRecords(3) })

		apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
		setups := slices.DeleteFunc(m.Noted(), func(call string) bool { return !strings.HasPrefix(call, "setup") })
		if want := []string{"setup 2", "setup 3"}; !slices.Equal(setups, want) {
			t.Errorf("calls = %q, want the sessions %q", m.Noted(), want)
		}
	})
}

func TestFailureOfADeferredOnAssignEndsRun(t *testing.T) {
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
		err := m.Result()

		if !errors.Is(err, failure) {
			t.Errorf("Run = %v, want %v", err, failure)
		}
		if n := m.Count(); n != 0 {
			t.Errorf("the callbacks %q leave %d partitions assigned, want 0", m.Noted(), n)
		}
		if got := m.Handled(); len(got) != 2 {
			t.Errorf("handled %q, want only the first two records", got)
		}
	})
}

func TestLossCancelsDeferredOnAssign(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		// The member is removed from its group during the OnAssign of held-0.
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

		waitCallback(m, "lost(expired) held-0 held-1 other-0")
	})
}

// While the assignment of one topic keeps failing, another topic's partition is
// still revoked as usual.
func TestRevocationOvertakesFailingAssignment(t *testing.T) {
	tune.Slow(t)
	for failingStep, mostAttempts := range map[string]int32{"OnAssign": 25, "OffsetFetch": 400} {
		t.Run(failingStep, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				var failing atomic.Bool
				var attempts atomic.Int32
				fails := func(step string) bool {
					if step != failingStep || !failing.Load() {
						return false
					}
					attempts.Add(1)
					return true
				}

				cfg.Topics = []string{"other"}
				cfg.RetryAssign = true
				cfg.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
					if fails("OnAssign") {
						return errors.New("no database")
					}
					return nil
				}}
				if failingStep == "OffsetFetch" {
					embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
						Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "held", Err: kerr.CoordinatorLoadInProgress,
						Count: -1, When: func(kmsg.Request) bool { return fails("OffsetFetch") },
					})
				}
				m := start(t, "a", cfg, nil)
				m.WaitRecords(1)

				failing.Store(true)
				subscribe(m, "held", "other")
				m.Polls("retries", func() bool { return attempts.Load() > 2 })
				subscribe(m, "held")
				waitCallback(m, "revoke other-0")

				// The retries continue, with a back-off.
				time.Sleep(2 * time.Minute)
				if m.Ready() == nil {
					t.Error("Ready = nil while the assignment fails, want an error")
				}
				if n := attempts.Load(); n > mostAttempts {
					t.Errorf("attempts = %d, want at most %d", n, mostAttempts)
				}

				failing.Store(false)
				m.WaitRecords(3)
				m.BecomesReady()
				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
				expectNoLoss(m)
			})
		})
	}
}

// OffsetFetch is denied for two partitions. When access is restored, one
// partition's offset is pending in a transaction.
func TestPendingOffsetAfterADenialDelaysOnlyItsPartition(t *testing.T) {
	inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
		var refused atomic.Int32
		cfg.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			refused.Add(int32(len(a.Refused)))
			return nil
		}}
		denial := denyOffsetFetch(t, cluster, "held")
		m := start(t, "a", cfg, nil)
		m.WaitRecords(1)

		transaction := holdOffset(t, cluster)
		denial.Remove()
		m.WaitRecords(2)
		apitest.ExpectPending(t, m.Ready)

		transaction.Remove()
		m.WaitRecords(3)
		apitest.ExpectRecords(t, m, "held-0@3", "held-1@3", "other-0@3")
		if n := refused.Load(); n != 2 {
			t.Errorf("OnAssign got %d refused offsets, want 2", n)
		}
	})
}

func TestPendingOffsetDelaysOnlyItsPartitionInAReader(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster, cfg := heldGroup(t)
		transaction := holdOffset(t, cluster)

		reader, m := startReader(t, cfg, consumer.Range{Topic: "held"})
		m.WaitRecords(1)
		apitest.ExpectPending(t, reader.Ready)

		// Meanwhile, the reader keeps renewing the other partition's offset.
		time.Sleep(time.Second)
		renewals := observe(t, cluster, kmsg.OffsetCommit)
		time.Sleep(time.Minute)
		if n := renewals.Hits(); n < 3 {
			t.Errorf("the offset of held-1 was renewed %d times in a minute, want at least 3", n)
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

		// Only the first range needs committed offsets.
		_, m := startReader(t, cfg,
			consumer.Range{Topic: "held"},
			consumer.Range{Topic: "other", From: apitest.FromOffset(3)})
		m.WaitRecords(1)
		embeddedtest.Eventually(t, "OffsetFetch fails", func() bool { return outage.Hits() > 0 })

		outage.Remove()
		m.WaitRecords(3)
	})
}

// After OnPrepare, a partition waits for a pending offset. OnDiscard must not
// run during that wait.
func TestPreparedStateOutlastsAPendingOffset(t *testing.T) {
	// Each key is the callback that must follow the wait.
	outcomes := map[string]func(*kfake.FaultHandle, *member){
		"assign":  func(transaction *kfake.FaultHandle, _ *member) { transaction.Remove() },
		"discard": func(_ *kfake.FaultHandle, b *member) { b.Closes() },
	}

	for outcome, endWait := range outcomes {
		embeddedtest.RunVirtual(t, outcome, func(t *testing.T) {
			cluster, cfg, _ := startOldOwner(t)
			transaction := embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
				Keys: []kmsg.Key{kmsg.OffsetFetch}, Topic: "orders", Err: kerr.UnstableOffsetCommit, Count: -1,
			})
			cfg, calls := withPrepare(cfg, prepareFor(time.Second))
			b := start(t, "b", cfg, nil)
			b.Polls("a pending offset", func() bool { return errors.Is(b.Ready(), sarama.ErrUnstableOffsetCommit) })

			endWait(transaction, b)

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
	for _, api := range []string{"Run", "RunBatches", "Poll", "Workers", "Reader"} {
		t.Run(api, func(t *testing.T) {
			inBothProtocols(t, func(t *testing.T, cluster *embedded.Cluster, cfg consumer.Config) {
				restore := omitOffset(cluster)
				var m *member
				var client interface{ Ready() error }
				if api == "Reader" {
					client, m = startReader(t, cfg, consumer.Range{Topic: "held"})
				} else {
					cfg.Topics = []string{"held"}
					m = startVia(t, api, cfg)
					client = m
				}

				m.WaitRecords(1)
				time.Sleep(time.Minute)
				got := fmt.Sprint(client.Ready())
				if !strings.Contains(got, "held-0") || !strings.Contains(got, "OffsetFetch") {
					t.Errorf("Ready = %s, want an error that names held-0 and OffsetFetch", got)
				}

				restore()
				m.WaitRecords(2)
				apitest.ExpectRecords(t, m, "held-0@3", "held-1@3")
			})
		})
	}
}
