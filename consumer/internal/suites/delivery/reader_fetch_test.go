package delivery

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

func TestReaderFollowsLeaderChanges(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 3},
			embedded.Topic{Name: "orders", Partitions: 2, Records: []int{100}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(1000)})
		cfg.PartitionBuffer = 2000
		cfg.Sarama = cluster.Config("test")
		cfg.Sarama.Consumer.Fetch.Default = 2000
		var handled atomic.Int64
		r := apitest.Read(t, cfg, func(context.Context, *consumer.Message) error {
			handled.Add(1)
			return nil
		})

		for round := range int32(9) {
			r.Awaits("the reader makes progress", func() bool { return handled.Load() > 100*int64(round) })
			embeddedtest.Move(t, cluster, "orders", round%2, round%3)
			embeddedtest.Produce(t, cluster, "orders", 0, 100)
			embeddedtest.Produce(t, cluster, "orders", 1, 100)
		}

		r.Completes()
		r.Wants("orders-0", 0, 1000)
		r.Wants("orders-1", 0, 1000)
	})
}

func TestReaderRestartsAStalledFetch(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: apitest.ToOffset(10)})
		cfg.StalledAfter = 300 * time.Millisecond
		cfg.Sarama = cluster.Config("test")
		cfg.Sarama.Consumer.MaxWaitTime = 10 * time.Millisecond
		r := apitest.Read(t, cfg, nil)
		waitRead(r, "orders-0", 5)

		// The next fetch gets no response.
		release := make(chan struct{})
		defer close(release)
		var fetches atomic.Int64
		cluster.Fake().ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
			if fetches.Add(1) == 1 {
				cluster.Fake().SleepControl(func() { <-release })
			}
			return nil, nil, false
		})
		r.Awaits("a fetch hangs", func() bool { return fetches.Load() > 0 })
		embeddedtest.Produce(t, cluster, "orders", 0, 5)

		r.Completes()
		r.Wants("orders-0", 0, 10)
		if !hasEvent(r, func(e consumer.FetchRestarted) bool { return e.Partition == at(0) }) {
			t.Errorf("events = %v, want FetchRestarted for orders-0", r.Events)
		}
	})
}

// emptyFetchResponse has no records, and says that each log ends at an offset.
func emptyFetchResponse(request *kmsg.FetchRequest, end int64) *kmsg.FetchResponse {
	response := request.ResponseKind().(*kmsg.FetchResponse)
	for _, requested := range request.Topics {
		topic := kmsg.NewFetchResponseTopic()
		topic.Topic = requested.Topic
		topic.TopicID = requested.TopicID

		for _, p := range requested.Partitions {
			partition := kmsg.NewFetchResponseTopicPartition()
			partition.Partition = p.Partition
			partition.HighWatermark = end
			partition.LastStableOffset = end
			partition.RecordBatches = []byte{}
			topic.Partitions = append(topic.Partitions, partition)
		}
		response.Topics = append(response.Topics, topic)
	}
	return response
}

// A fetch below the log's end returns no records. The reader must treat the
// missing offsets as compacted away.
func TestReaderSkipsOffsetsThatWereCompactedAway(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		embeddedtest.Control(t, cluster.Fake(), kmsg.Fetch, func(r kmsg.Request) (kmsg.Response, error, bool) {
			cluster.Fake().KeepControl()
			request := r.(*kmsg.FetchRequest)
			for _, topic := range request.Topics {
				for _, p := range topic.Partitions {
					if p.FetchOffset < 5 {
						return nil, nil, false
					}
				}
			}
			return emptyFetchResponse(request, 9), nil, true
		})

		r := read(t, cluster, consumer.Range{Topic: "orders", To: apitest.ToOffset(9)})

		r.Completes()
		r.Wants("orders-0", 0, 5)
	})
}

func TestReaderAppliesOutOfRangeToDeletedRecords(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		// The log has the offsets 6 to 11, and each range starts at 2.
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{10}})
		if err := embeddedtest.Admin(t, cluster).DeleteRecords("orders", map[int32]int64{0: 6}); err != nil {
			t.Fatal(err)
		}
		embeddedtest.Produce(t, cluster, "orders", 0, 2)
		fromDeleted := consumer.Range{Topic: "orders", Partitions: []int32{0}, From: apitest.FromOffset(2), To: now}
		tests := []struct {
			name       string
			policy     consumer.OutOfRange
			first, end int64
			fails      bool
		}{
			{name: "earliest", policy: consumer.OutOfRangeEarliest, first: 6, end: 12},
			{name: "latest", policy: consumer.OutOfRangeLatest, first: 12, end: 12},
			{name: "fail", policy: consumer.OutOfRangeFail, fails: true},
		}

		for _, test := range tests {
			cfg := apitest.ReaderConfig(cluster.Addrs(), fromDeleted)
			cfg.OutOfRange = test.policy

			r := apitest.Read(t, cfg, nil)
			err := r.Result()

			if failed, ok := errors.AsType[*consumer.ReadError](err); ok != test.fails || ok && failed.Offset != 2 {
				t.Errorf("%s: Run() = %v, want a ReadError at offset 2: %t", test.name, err, test.fails)
			}
			r.Wants("orders-0", test.first, test.end)
			reported := hasEvent(r, func(e consumer.OffsetOutOfRange) bool {
				return e.Wanted == 2 && e.Start == 6 && e.End == 12
			})
			if !reported {
				t.Errorf("%s: events = %v, want OffsetOutOfRange for 2, with a log from 6 to 12", test.name, r.Events)
			}
		}

		// A range that is wholly deleted completes without records.
		fromDeleted.To = apitest.ToOffset(4)
		cfg := apitest.ReaderConfig(cluster.Addrs(), fromDeleted)
		cfg.OutOfRange = consumer.OutOfRangeEarliest
		r := apitest.Read(t, cfg, nil)
		r.Completes()
		if got := r.Of("orders-0"); len(got) > 0 {
			t.Errorf("offsets of a deleted range = %v, want none", got)
		}
	})
}

func TestReaderCompletesWhenTheRestOfItsRangeIsDeleted(t *testing.T) {
	for name, to := range map[string]consumer.End{"now": now, "offset": apitest.ToOffset(8)} {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			// Each fetch has one record, and few are prefetched.
			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1})
			for range 10 {
				embeddedtest.Produce(t, cluster, "orders", 0, 1)
			}
			cfg := apitest.ReaderConfig(cluster.Addrs(), consumer.Range{Topic: "orders", To: to})
			cfg.PartitionBuffer = 1
			cfg.Sarama = embeddedtest.NewConfig()
			cfg.Sarama.Consumer.Fetch.Default = 1
			admin := embeddedtest.Admin(t, cluster)

			r := apitest.Read(t, cfg, func(_ context.Context, m *consumer.Message) error {
				if m.Offset == 0 {
					return admin.DeleteRecords("orders", map[int32]int64{0: 10})
				}
				return nil
			})
			r.Completes()

			got := r.Of("orders-0")
			if len(got) > 4 {
				t.Errorf("offsets = %v, want at most 4 that were prefetched", got)
			}
			if want := fmt.Sprintf("caught up orders-0@%d", len(got)); to == now && !slices.Contains(r.Noted(), want) {
				t.Errorf("hook calls = %q, want %q among them", r.Noted(), want)
			}
		})
	}
}
