package delivery

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// With WaitMissing, topics and partitions that appear later are read from their
// beginning.
func TestReaderWaits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "later", To: apitest.ToOffset(4)}, consumer.Range{Topic: "orders", Partitions: []int32{0, 2}, To: apitest.ToOffset(3)})
		cfg.WaitMissing = true
		r := apitest.Read(t, cfg, nil)
		r.Awaits("the missing ones are reported", func() bool {
			return told(r, func(e consumer.TopicMissing) bool { return e.Topic == "later" }) && told(r, func(e consumer.ReadTrouble) bool {
				return e.Partition == partitionOf("orders", 2) && errors.Is(e.Err, consumer.ErrNoPartition)
			})
		})
		r.Awaits("what is there is read", func() bool { return len(r.Of("orders-0")) == 3 })
		if err := c.Create(t.Context(), embedded.Topic{Name: "later", Partitions: 2, Records: []int{4}}); err != nil {
			t.Fatal(err)
		}
		if err := embeddedtest.Admin(t, c).CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, c, "orders", 2, 3)
		r.Completes()
		r.Wants("later-1", 0, 4)
		r.Wants("orders-2", 0, 3)
		if !told(r, func(e consumer.TopicFound) bool { return e.Topic == "later" && e.Partitions == 2 }) {
			t.Errorf("it was not told that the topic was found: %v", r.Events)
		}
	})
}

// A reader has not caught up before it has found all topics.
func TestReaderCatchesUp(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "later"}, consumer.Range{Topic: "orders", Partitions: []int32{0}})
		cfg.WaitMissing = true
		r := apitest.Read(t, cfg, nil)
		r.Awaits("what is there is read", func() bool { return slices.Contains(r.Noted(), "caught up orders-0@3") })
		if r.CaughtUp() {
			t.Error("it has caught up with a topic that is not there")
		}
		if err := c.Create(t.Context(), embedded.Topic{Name: "later", Partitions: 2}); err != nil {
			t.Fatal(err)
		}
		r.Awaits("all is read", r.CaughtUp)
	})
}

func partitionOf(topic string, partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: topic, Partition: partition}
}

// A range over a whole topic includes added partitions only if it has no end.
func TestReaderGrows(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		follows := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", From: latest}), nil)
		ends := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(5)}), nil)
		follows.Awaits("it is at the end", func() bool { return slices.Contains(follows.Noted(), "caught up orders-0@0") })
		ends.Awaits("it reads", func() bool { return len(ends.Of("orders-0")) == 3 })
		admin := embeddedtest.Admin(t, c)
		if err := admin.CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, c, "orders", 2, 4)
		follows.Awaits("new partitions are read from their beginning", func() bool {
			return len(follows.Of("orders-2")) == 4
		})
		embeddedtest.Produce(t, c, "orders", 0, 2)
		ends.Completes()
		ends.Wants("orders-0", 0, 5)
		if n := len(ends.Progress()); n != 1 {
			t.Errorf("%d partitions", n)
		}
		follows.Awaits("old ones are read", func() bool { return slices.Equal(follows.Of("orders-0"), []int64{3, 4}) })
	})
}

// remake deletes and recreates a topic.
func remake(t *testing.T, admin sarama.ClusterAdmin, c *embedded.Cluster, topic string, partitions int32, records int) {
	t.Helper()
	if err := admin.DeleteTopic(topic); err != nil {
		t.Fatal(err)
	}
	if err := c.Create(t.Context(), embedded.Topic{Name: topic, Partitions: partitions, Records: []int{records}}); err != nil {
		t.Fatal(err)
	}
}

// Deleting a topic ends Run, unless WaitMissing is set and the range has no
// end. In that case the recreated topic is read from its beginning.
func TestReaderDeleted(t *testing.T) {
	for _, test := range []struct {
		name string
		wait bool
		to   consumer.End
		anew bool
	}{
		{"deleted", false, consumer.End{}, false},
		{"made anew", false, consumer.End{}, true},
		{"an end that cannot come", true, apitest.ToOffset(100), true},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
			cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: test.to})
			cfg.WaitMissing = test.wait
			r := apitest.Read(t, cfg, nil)
			r.Awaits("it reads", func() bool { return len(r.Of("orders-0")) == 3 })
			if admin := embeddedtest.Admin(t, c); test.anew {
				remake(t, admin, c, "orders", 1, 2)
			} else if err := admin.DeleteTopic("orders"); err != nil {
				t.Fatal(err)
			}
			if err := r.Result(); !errors.Is(err, consumer.ErrTopicGone) {
				t.Errorf("it ends with %v", err)
			}
		})
	}
	embeddedtest.RunVirtual(t, "waits", func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{3}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders"})
		cfg.WaitMissing = true
		r := apitest.Read(t, cfg, nil)
		r.Awaits("it reads", func() bool { return len(r.Noted()) == 3 })
		admin := embeddedtest.Admin(t, c)
		if err := admin.DeleteTopic("orders"); err != nil {
			t.Fatal(err)
		}
		r.Awaits("it is told", func() bool { return len(r.Noted()) == 6 })
		if !told(r, func(e consumer.TopicMissing) bool { return e.Topic == "orders" }) {
			t.Error("it is not told that the topic is missing")
		}
		if err := c.Create(t.Context(), embedded.Topic{Name: "orders", Partitions: 2, Records: []int{2}}); err != nil {
			t.Fatal(err)
		}
		r.Awaits("the new one is read", func() bool { return len(r.Of("orders-0")) == 5 && len(r.Of("orders-1")) == 5 })
		if got := r.Of("orders-0"); !slices.Equal(got, []int64{0, 1, 2, 0, 1}) {
			t.Errorf("it has read %v", got)
		}
		r.Awaits("the third partition is not read any more", func() bool { return len(r.Progress()) == 2 })
		remake(t, admin, c, "orders", 2, 1)
		r.Awaits("so is the next", func() bool { return len(r.Of("orders-0")) == 6 && len(r.Of("orders-1")) == 6 })
	})
}

// Reading continues after a leader change.
func TestReaderFollowsLeaders(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := embeddedtest.Start(t, embedded.Options{Brokers: 3}, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{100}})
		var n atomic.Int64
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(1000)})
		conf := c.Config("test")
		conf.Consumer.Fetch.Default = 2000
		cfg.PartitionBuffer, cfg.Sarama = 2000, conf
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error { n.Add(1); return nil })
		for i := range int32(9) {
			r.Awaits("it reads", func() bool { return n.Load() > 100*int64(i) })
			embeddedtest.Move(t, c, "orders", i%2, i%3)
			embeddedtest.Produce(t, c, "orders", 0, 100)
			embeddedtest.Produce(t, c, "orders", 1, 100)
		}
		r.Completes()
		r.Wants("orders-0", 0, 1000)
		r.Wants("orders-1", 0, 1000)
	})
}

// A fetch below the log's end returns no records. The reader must treat the
// missing offsets as compacted away.
func TestReaderPassesOverWhatIsGone(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		embeddedtest.Control(t, c.Fake(), kmsg.Fetch, func(q kmsg.Request) (kmsg.Response, error, bool) {
			c.Fake().KeepControl()
			request := q.(*kmsg.FetchRequest)
			for _, topic := range request.Topics {
				for _, p := range topic.Partitions {
					if p.FetchOffset < 5 {
						return nil, nil, false
					}
				}
			}
			resp := request.ResponseKind().(*kmsg.FetchResponse)
			for _, topic := range request.Topics {
				t := kmsg.NewFetchResponseTopic()
				t.Topic, t.TopicID = topic.Topic, topic.TopicID
				for _, p := range topic.Partitions {
					is := kmsg.NewFetchResponseTopicPartition()
					is.Partition = p.Partition
					is.HighWatermark = 9
					is.LastStableOffset = 9
					is.RecordBatches = []byte{}
					t.Partitions = append(t.Partitions, is)
				}
				resp.Topics = append(resp.Topics, t)
			}
			return resp, nil, true
		})
		r := apitest.Read(t, apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(9)}), nil)
		r.Completes()
		r.Wants("orders-0", 0, 5)
	})
}

// A fetch that gets no response is retried.
func TestReaderStalls(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		conf := c.Config("test")
		conf.Consumer.MaxWaitTime = 10 * time.Millisecond
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(10)})
		cfg.Sarama, cfg.StalledAfter = conf, 300*time.Millisecond
		release := make(chan struct{})
		defer close(release)
		var fetches atomic.Int64
		r := apitest.Read(t, cfg, nil)
		r.Awaits("it reads", func() bool { return len(r.Of("orders-0")) == 5 })
		c.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			if fetches.Add(1) == 1 {
				c.Fake().SleepControl(func() { <-release })
			}
			return nil, nil, false
		})
		r.Awaits("it hangs", func() bool { return fetches.Load() > 0 })
		embeddedtest.Produce(t, c, "orders", 0, 5)
		r.Completes()
		r.Wants("orders-0", 0, 10)
		if !told(r, func(e consumer.FetchRestarted) bool { return e.Partition == partitionOf("orders", 0) }) {
			t.Errorf("it was not told: %v", r.Events)
		}
	})
}

// transact writes records to partition 0 in a transaction. It then calls the
// end function to commit or abort. If that function is nil, the transaction
// stays open.
func transact(t *testing.T, c *embedded.Cluster, id, topic string, records int, end func(sarama.AsyncProducer) error) {
	t.Helper()
	p := embeddedtest.Transact(t, c.Addrs(), c.Config("shop"), id, topic, records)
	if end == nil {
		return
	}
	if err := end(p); err != nil {
		t.Fatal(err)
	}
}

// A log may end in a transaction marker, aborted records or an open
// transaction.
func TestReaderTransactions(t *testing.T) {
	commit, abort := sarama.AsyncProducer.CommitTxn, sarama.AsyncProducer.AbortTxn
	for _, test := range []struct {
		name           string
		write          func(t *testing.T, c *embedded.Cluster)
		all, committed []int64
		last, stable   int64 // the log end offset and the last stable offset
	}{
		{"marker", func(t *testing.T, c *embedded.Cluster) {
			transact(t, c, "a", "orders", 2, commit)
		}, []int64{0, 1}, []int64{0, 1}, 3, 3},
		{"aborted", func(t *testing.T, c *embedded.Cluster) {
			transact(t, c, "a", "orders", 2, commit)
			transact(t, c, "b", "orders", 2, abort)
		}, []int64{0, 1, 3, 4}, []int64{0, 1}, 6, 6},
		{"all aborted", func(t *testing.T, c *embedded.Cluster) {
			transact(t, c, "b", "orders", 3, abort)
		}, []int64{0, 1, 2}, nil, 4, 4},
		{"open", func(t *testing.T, c *embedded.Cluster) {
			transact(t, c, "a", "orders", 2, commit)
			transact(t, c, "b", "orders", 2, nil)
			embeddedtest.Produce(t, c, "orders", 0, 1)
		}, []int64{0, 1, 3, 4, 5}, []int64{0, 1}, 6, 3},
	} {
		embeddedtest.RunVirtual(t, test.name, func(t *testing.T) {
			c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			test.write(t, c)
			for _, level := range []sarama.IsolationLevel{sarama.ReadUncommitted, sarama.ReadCommitted} {
				want, last := test.all, test.last
				if level == sarama.ReadCommitted {
					want, last = test.committed, test.stable
				}
				cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: now})
				cfg.Sarama = c.Config("test")
				cfg.Sarama.Consumer.IsolationLevel = level
				r := apitest.Read(t, cfg, nil)
				r.Completes()
				if got := r.Of("orders-0"); !slices.Equal(got, want) {
					t.Errorf("at level %d it reads %v, wanted %v", level, got, want)
				}
				if p := r.Progress()[0]; p.Position != last || p.Last != last {
					t.Errorf("at level %d it tells %+v, wanted the end at %d", level, p, last)
				}
			}
		})
	}
}

// With read-committed isolation, the latest offset is the first record of an
// open transaction.
func TestReaderLatestCommitted(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		transact(t, c, "a", "orders", 2, sarama.AsyncProducer.CommitTxn)
		transact(t, c, "b", "orders", 2, nil)
		for level, first := range map[sarama.IsolationLevel]int64{sarama.ReadUncommitted: 5, sarama.ReadCommitted: 3} {
			cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", From: latest})
			cfg.Sarama = c.Config("test")
			cfg.Sarama.Consumer.IsolationLevel = level
			r := apitest.Read(t, cfg, nil)
			r.Awaits("it begins", func() bool { list := r.Progress(); return len(list) == 1 && list[0].First >= 0 })
			if p := r.Progress()[0]; p.First != first {
				t.Errorf("at level %d the latest is offset %d, wanted %d", level, p.First, first)
			}
		}
	})
}

// A reader commits offsets, and the next reader resumes from them. Commits fail
// while the group has members.
func TestReaderCommits(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		c := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{10}})
		cfg := apitest.ReaderConfig(c.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(6)})
		cfg.Group = "copy"
		apitest.Read(t, cfg, nil).Completes()
		cfg.Ranges[0].To = now
		r := apitest.Read(t, cfg, nil)
		r.Completes()
		r.Wants("orders-0", 6, 10)
		r.Wants("orders-1", 6, 10)
		if p := r.Progress()[0]; p.Committed != 10 {
			t.Errorf("%+v", p)
		}
		again := apitest.Read(t, cfg, nil)
		again.Completes()
		again.Wants("orders-0", 0, 0)

		manual := cfg
		manual.Commits, manual.Ranges = consumer.CommitManual, []consumer.Range{{Topic: "orders", From: apitest.FromOffset(0), To: now}}
		apitest.Read(t, manual, func(ctx context.Context, m *consumer.Message) error {
			if m.Offset == 2 {
				return m.Commit(ctx)
			}
			return nil
		}).Completes()
		again = apitest.Read(t, cfg, nil)
		again.Completes()
		again.Wants("orders-1", 3, 10)

		member := start(t, "a", config(c.Addrs(), "copy", "orders"), nil)
		embeddedtest.Eventually(t, "the group has a member", func() bool { return len(member.Owned()) > 0 })
		cfg.Ranges[0] = consumer.Range{Topic: "orders", From: earliest}
		if err := apitest.Read(t, cfg, nil).Result(); !errors.Is(err, consumer.ErrGroupHasMembers) {
			t.Errorf("it ends with %v", err)
		}
		manual.Ranges[0].To = consumer.End{}
		r = apitest.Read(t, manual, nil)
		r.Awaits("it reads", func() bool { return len(r.Of("orders-0")) == 10 })
		offsets := map[strategy.TopicPartition]callbacks.Offset{partitionOf("orders", 0): {Offset: 3}, partitionOf("orders", 7): {Offset: 3}, partitionOf("orders", 1): {Offset: -3}}
		err := r.Commit(t.Context(), offsets)
		failed, ok := errors.AsType[*callbacks.CommitError](err)
		if !ok || !errors.Is(failed.Failed[partitionOf("orders", 0)], consumer.ErrGroupHasMembers) || !errors.Is(failed.Failed[partitionOf("orders", 7)], consumer.ErrNotOwned) || len(failed.Failed) != 3 {
			t.Errorf("%v", err)
		}
		_ = r.Close()
		if err := r.Commit(t.Context(), offsets); !errors.Is(err, consumer.ErrNotRunning) {
			t.Errorf("%v", err)
		}
		cfg.Group = ""
		r = apitest.Read(t, cfg, nil)
		if err := r.Commit(t.Context(), offsets); !errors.Is(err, consumer.ErrNoGroup) {
			t.Errorf("%v", err)
		}
	})
}
