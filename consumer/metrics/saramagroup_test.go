package metrics_test

import (
	"log/slog"
	"testing"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/consumer/saramagroup"
)

// A oneRecord handler marks one record of its claim, and returns.
type oneRecord struct{}

func (oneRecord) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (oneRecord) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (oneRecord) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	s.MarkMessage(<-c.Messages(), "")
	return nil
}

func TestWatchesASaramaGroup(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()
	collector := metrics.New(metrics.Config{Group: "billing"})
	registry := prometheus.NewPedanticRegistry()
	must(registry.Register(collector))
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	options := saramagroup.Options{Observer: collector, Logger: slog.New(slog.DiscardHandler)}
	group, err := options.NewConsumerGroup(cluster.ListenAddrs(), "billing", config)
	must(err)
	defer group.Close()
	must(collector.Watch(group.(saramagroup.Group)))

	must(group.Consume(t.Context(), []string{"orders"}, oneRecord{}))

	families, err := registry.Gather()
	must(err)
	for _, family := range families {
		if family.GetName() == "assignkit_consumer_lag_records" {
			return
		}
	}
	t.Error("the group's lag is not exported")
}
