package rebalances

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// The partition's leader changes between records. Each commit must carry the
// leader epoch of its last record.
func TestCommitsCarryEpochs(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		leader := int32(0)
		produceElsewhere := func(n int) { // each leader change starts a new leader epoch
			t.Helper()
			leader = 1 - leader
			embeddedtest.Move(t, cluster, "orders", 0, leader)
			embeddedtest.Produce(t, cluster, "orders", 0, n)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)
		commit := func(offset int64) (int64, int32) {
			t.Helper()
			if err := a.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: offset}}); err != nil {
				t.Fatal(err)
			}
			return apitest.Stored(t, cluster.Addrs(), "g", "orders", 0)
		}
		_, first := commit(2)
		produceElsewhere(3)
		produceElsewhere(3)
		a.WaitRecords(11)
		offset, still := commit(5)
		if first < 0 || offset != 5 || still != first {
			t.Errorf("the first records have epoch %d, and when others have come %d", first, still)
		}
		if offset, last := commit(11); offset != 11 || last <= first {
			t.Errorf("offset %d has epoch %d, the first one %d", offset, last, first)
		}
		if offset, unread := commit(20); offset != 20 || unread != -1 {
			t.Errorf("offset %d, which was not read, has epoch %d", offset, unread)
		}
		a.Closes()
	})
}

// If a member commits the offset that OffsetFetch returned, the commit keeps
// that offset's leader epoch.
func TestEpochIsKept(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(5)
		a.Closes()
		offset, epoch := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0)
		if offset != 5 || epoch < 0 {
			t.Fatalf("committed is %d with epoch %d", offset, epoch)
		}
		committed := make(chan int32, 10)
		cluster.Fake().ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			committed <- r.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].LeaderEpoch
			return nil, nil, false
		})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		if err := b.Commit(t.Context(), map[strategy.TopicPartition]callbacks.Offset{{Topic: "orders"}: {Offset: 5}}); err != nil {
			t.Fatal(err)
		}
		if got := <-committed; got != epoch {
			t.Errorf("what was found with epoch %d is committed with %d", epoch, got)
		}
	})
}

// A reader commits the leader epoch of the records that it read.
func TestEpochsOfReaders(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.Now})
		cfg.Group = "copy"
		apitest.Read(t, cfg, nil).Completes()
		if offset, epoch := apitest.Stored(t, cluster.Addrs(), "copy", "orders", 0); offset != 5 || epoch < 0 {
			t.Errorf("committed is %d with epoch %d", offset, epoch)
		}
	})
}

// SyncGroup names the assignor that the coordinator chose.
func TestSyncNamesTheAssignor(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
		synced := make(chan *kmsg.SyncGroupRequest, 10)
		cluster.Fake().ControlKey(int16(kmsg.SyncGroup), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			synced <- r.(*kmsg.SyncGroupRequest)
			return nil, nil, false
		})
		start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		select {
		case r := <-synced:
			if r.Version != 5 || r.Protocol == nil || *r.Protocol != "cooperative-sticky" || r.ProtocolType == nil || *r.ProtocolType != "consumer" {
				t.Errorf("version %d: %v of %v", r.Version, r.Protocol, r.ProtocolType)
			}
		case <-time.After(embeddedtest.Patience):
			t.Fatal("nobody syncs")
		}
	})
}
