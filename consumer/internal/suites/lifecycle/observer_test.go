package lifecycle

import (
	"errors"
	"strings"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

func TestLeaderMoveIsReported(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, orders)
		embeddedtest.Move(t, cluster, "orders", 0, 0)
		a := start(t, "a", config(cluster.Addrs(), "g", "orders"), nil)
		a.WaitRecords(5)

		embeddedtest.Move(t, cluster, "orders", 0, 1)
		embeddedtest.Produce(t, cluster, "orders", 0, 5)

		a.WaitRecords(10)
		a.Sees("the move from broker 0 to 1", func(e consumer.Event) bool {
			moved, ok := e.(consumer.LeaderMoved)
			return ok && moved.Partition == at(0) && moved.From == 0 && moved.To == 1 && moved.Epoch > 0
		})
	})
}

// The leader of one of two partitions is unavailable for a while.
func TestBrokerOutageAndRecoveryAreReported(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 2, Records: []int{5}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, orders)
		for p := range int32(2) {
			embeddedtest.Move(t, cluster, "orders", p, p)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Sarama = sarama.NewConfig()
		proxy := faultnet.Through(cfg.Sarama)
		a := start(t, "a", cfg, nil)
		a.WaitRecords(10)

		addr := cluster.Addrs()[1]
		brokerEvent := func(failed bool) func(consumer.Event) bool {
			return func(e consumer.Event) bool {
				b, ok := e.(consumer.BrokerTrouble)
				return ok && b.Broker == 1 && b.Addr == addr && (b.Err != nil) == failed
			}
		}

		proxy.Break(addr, true)
		a.Sees("the broker's outage", brokerEvent(true))
		a.Sees("the failed fetch of orders-1", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && r.Err != nil && r.Partition.Partition == 1
		})
		expectNotReady(a, "orders-1 cannot be read")

		proxy.Break(addr, false)
		a.Sees("the broker's recovery", brokerEvent(false))
		a.BecomesReady()
	})
}

// The offset is out of range, and the policy forbids a reset.
func TestReadErrorNamesThePartitionAndOffsetOnce(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 1, Records: []int{5}})
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Start = apitest.FromOffset(99)
		cfg.OutOfRange = consumer.OutOfRangeFail

		a := start(t, "a", cfg, nil)
		err := a.Result()

		failure, ok := errors.AsType[*consumer.ReadError](err)
		if !ok || failure.Partition != at(0) || failure.Offset != 99 {
			t.Fatalf("Run = %v, want a ReadError at offset 99 of orders-0", err)
		}
		for _, word := range []string{"orders", "reading", "99"} {
			if text := failure.Error(); strings.Count(text, word) != 1 {
				t.Errorf("Error = %q, want %q exactly once", text, word)
			}
		}

		// The event has a field for the partition, so its error omits that.
		a.Sees("ReadTrouble with only the offset in its error", func(e consumer.Event) bool {
			r, ok := e.(consumer.ReadTrouble)
			return ok && r.Err != nil &&
				!strings.Contains(r.Err.Error(), "orders") && strings.Contains(r.Err.Error(), "at offset 99")
		})
	})
}

func TestLeaderReportsUnassignedPartitions(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 4})
		policy, err := rules.Parse("gold.yaml", []byte("name: gold\neligible: partition.number == 0\n"))
		if err != nil {
			t.Fatal(err)
		}
		cfg := config(cluster.Addrs(), "g", "orders")
		cfg.Assignors = []strategy.Assignor{policy}

		a := start(t, "a", cfg, nil)

		a.Sees("three unassigned partitions", func(e consumer.Event) bool {
			u, ok := e.(consumer.PartitionsUnassigned)
			return ok && membertest.Names(u.Partitions) == "orders-1 orders-2 orders-3" &&
				u.Reasons[strategy.ReasonIneligible] == 3
		})
	})
}
