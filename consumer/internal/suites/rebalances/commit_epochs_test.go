package rebalances

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// The partition's leader changes between records.
func TestCommitCarriesTheLeaderEpochOfItsLastRecord(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, orders)
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		a := start(t, "a", cfg, nil)
		a.WaitRecords(5)

		commit := func(offset int64) (epoch int32) {
			t.Helper()
			if err := a.Commit(t.Context(), apitest.OffsetAt(offset)); err != nil {
				t.Fatal(err)
			}
			stored, epoch := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0)
			if stored != offset {
				t.Errorf("committed offset = %d, want %d", stored, offset)
			}
			return epoch
		}

		first := commit(2)
		if first < 0 {
			t.Errorf("epoch of offset 2 = %d, want 0 or more", first)
		}

		// Each leader change starts a new leader epoch.
		for _, leader := range []int32{1, 0} {
			embeddedtest.Move(t, cluster, "orders", 0, leader)
			embeddedtest.Produce(t, cluster, "orders", 0, 3)
		}
		a.WaitRecords(11)

		if got := commit(5); got != first {
			t.Errorf("epoch of offset 5 = %d, want the first leader's %d", got, first)
		}
		if got := commit(11); got <= first {
			t.Errorf("epoch of offset 11 = %d, want more than %d", got, first)
		}
		if got := commit(20); got != -1 {
			t.Errorf("epoch of the unread offset 20 = %d, want -1", got)
		}
		a.Closes()
	})
}

func TestCommitOfTheFetchedOffsetKeepsItsLeaderEpoch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, orders)
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(5)
		a.Closes()
		offset, epoch := apitest.Stored(t, cluster.Addrs(), "g", "orders", 0)
		if offset != 5 || epoch < 0 {
			t.Fatalf("committed offset, epoch = %d, %d, want 5, 0 or more", offset, epoch)
		}

		sentEpochs := make(chan int32, 10)
		cluster.Fake().ControlKey(int16(kmsg.OffsetCommit), func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			sentEpochs <- r.(*kmsg.OffsetCommitRequest).Topics[0].Partitions[0].LeaderEpoch
			return nil, nil, false
		})

		// Member b reads no record, so only OffsetFetch can supply the epoch.
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Commits = consumer.CommitManual
		b := start(t, "b", cfg, nil)
		b.WaitOwned(1)
		if err := b.Commit(t.Context(), apitest.OffsetAt(5)); err != nil {
			t.Fatal(err)
		}

		if got := <-sentEpochs; got != epoch {
			t.Errorf("epoch in OffsetCommit = %d, want %d", got, epoch)
		}
	})
}

func TestReaderCommitsTheLeaderEpoch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.Now})
		cfg.Group = "copy"

		apitest.Read(t, cfg, nil).Completes()

		if offset, epoch := apitest.Stored(t, cluster.Addrs(), "copy", "orders", 0); offset != 5 || epoch < 0 {
			t.Errorf("committed offset, epoch = %d, %d, want 5, 0 or more", offset, epoch)
		}
	})
}
