package delivery

import (
	"errors"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// With WaitMissing, topics and partitions that appear later are read from their
// beginning.
func TestReaderWaitsForMissingTopicsAndPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(),
			consumer.Range{Topic: "later", To: apitest.ToOffset(4)},
			consumer.Range{Topic: "orders", Partitions: []int32{0, 2}, To: apitest.ToOffset(3)})
		cfg.WaitMissing = true

		// The reader reports what is missing, and reads what exists.
		r := apitest.Read(t, cfg, nil)
		r.Awaits("the missing topic and partition are reported", func() bool {
			topic := hasEvent(r, func(e consumer.TopicMissing) bool { return e.Topic == "later" })
			partition := hasEvent(r, func(e consumer.ReadTrouble) bool {
				return e.Partition == at(2) && errors.Is(e.Err, consumer.ErrNoPartition)
			})
			return topic && partition
		})
		waitRead(r, "orders-0", 3)

		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "later", Partitions: 2, Records: []int{4}})
		if err := embeddedtest.Admin(t, cluster).CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 2, 3)
		r.Completes()

		r.Wants("later-1", 0, 4)
		r.Wants("orders-2", 0, 3)
		if !hasEvent(r, func(e consumer.TopicFound) bool { return e.Topic == "later" && e.Partitions == 2 }) {
			t.Errorf("events = %v, want TopicFound for the topic later, with 2 partitions", r.Events)
		}
	})
}

func TestReaderHasNotCaughtUpWhileATopicIsMissing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(),
			consumer.Range{Topic: "later"},
			consumer.Range{Topic: "orders", Partitions: []int32{0}})
		cfg.WaitMissing = true

		r := apitest.Read(t, cfg, nil)
		r.Awaits("orders-0 has caught up", func() bool { return slices.Contains(r.Noted(), "caught up orders-0@3") })
		if r.CaughtUp() {
			t.Error("CaughtUp() with a missing topic = true, want false")
		}

		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "later", Partitions: 2})
		r.Awaits("the reader has caught up", r.CaughtUp)
	})
}

func TestReaderReadsAddedPartitionsOnlyWithoutAnEnd(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
		endless := read(t, cluster, consumer.Range{Topic: "orders", From: latest})
		bounded := read(t, cluster, consumer.Range{Topic: "orders", To: apitest.ToOffset(5)})
		endless.Awaits("orders-0 has caught up", func() bool {
			return slices.Contains(endless.Noted(), "caught up orders-0@0")
		})
		waitRead(bounded, "orders-0", 3)

		// An added partition is read from its beginning, although the range
		// starts at the latest offset.
		if err := embeddedtest.Admin(t, cluster).CreatePartitions("orders", 3, nil, false); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 2, 4)
		waitRead(endless, "orders-2", 4)

		// Both readers continue with the old partition.
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		bounded.Completes()
		bounded.Wants("orders-0", 0, 5)
		if got := bounded.Progress(); len(got) != 1 {
			t.Errorf("Progress() of the range with an end = %+v, want one partition", got)
		}
		endless.Awaits("offsets 3 and 4 of orders-0 are read", func() bool {
			return slices.Equal(endless.Of("orders-0"), []int64{3, 4})
		})
	})
}

func TestReaderFailsWhenItsTopicIsDeleted(t *testing.T) {
	tests := map[string]struct {
		waitMissing bool
		to          consumer.End
		recreated   bool
	}{
		"deleted":                                {},
		"recreated":                              {recreated: true},
		"recreated, with WaitMissing and an end": {waitMissing: true, to: apitest.ToOffset(100), recreated: true},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{3}})
			cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: test.to})
			cfg.WaitMissing = test.waitMissing
			r := apitest.Read(t, cfg, nil)
			waitRead(r, "orders-0", 3)

			if err := embeddedtest.Admin(t, cluster).DeleteTopic("orders"); err != nil {
				t.Fatal(err)
			}
			if test.recreated {
				apitest.CreateTopic(t, cluster, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{2}})
			}

			if err := r.Result(); !errors.Is(err, consumer.ErrTopicGone) {
				t.Errorf("Run() = %v, want ErrTopicGone", err)
			}
		})
	}
}

// This needs WaitMissing and a range without an end.
func TestReaderReadsARecreatedTopicFromItsBeginning(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 3, Records: []int{3}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders"})
		cfg.WaitMissing = true
		r := apitest.Read(t, cfg, nil)
		r.Awaits("all partitions have caught up", func() bool { return len(r.Noted()) == 3 })

		admin := embeddedtest.Admin(t, cluster)
		if err := admin.DeleteTopic("orders"); err != nil {
			t.Fatal(err)
		}
		r.Awaits("OnDeleted is called for each partition", func() bool { return len(r.Noted()) == 6 })
		if !hasEvent(r, func(e consumer.TopicMissing) bool { return e.Topic == "orders" }) {
			t.Error("no TopicMissing event for orders, want one")
		}

		// The topic returns with fewer partitions.
		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{2}})
		r.Awaits("the second topic is read", func() bool {
			return len(r.Of("orders-0")) == 5 && len(r.Of("orders-1")) == 5
		})
		if got, want := r.Of("orders-0"), []int64{0, 1, 2, 0, 1}; !slices.Equal(got, want) {
			t.Errorf("offsets of orders-0 = %v, want %v", got, want)
		}
		r.Awaits("the third partition is dropped", func() bool { return len(r.Progress()) == 2 })

		// It is recreated again, with no wait in between.
		if err := admin.DeleteTopic("orders"); err != nil {
			t.Fatal(err)
		}
		apitest.CreateTopic(t, cluster, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{1}})
		r.Awaits("the third topic is read", func() bool {
			return len(r.Of("orders-0")) == 6 && len(r.Of("orders-1")) == 6
		})
	})
}
