package metrics_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"

	"github.com/IBM/sarama"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/consumer/saramawrap/metrics"
	"github.com/assignkit/assignkit/strategy"
)

// A scraper is a handler that prints one metric, and ends its session.
type scraper struct{ page http.Handler }

func (s scraper) Setup(sarama.ConsumerGroupSession) error {
	page := httptest.NewRecorder()
	s.page.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for line := range strings.Lines(page.Body.String()) {
		if strings.HasPrefix(line, "assignkit_consumer_unassigned_partitions") {
			fmt.Print(line)
		}
	}
	return nil
}

func (scraper) ConsumeClaim(sarama.ConsumerGroupSession, sarama.ConsumerGroupClaim) error { return nil }
func (scraper) Cleanup(sarama.ConsumerGroupSession) error                                 { return nil }

func Example() {
	cluster := kfake.MustCluster(kfake.SeedTopics(3, "orders")) // stands in for Kafka
	defer cluster.Close()

	m := metrics.New(metrics.Config{Group: "billing"})
	registry := prometheus.NewRegistry()
	registry.MustRegister(m)

	forgetful := strategy.Choose("forgetful", func(c strategy.Choice) *strategy.Member {
		if c.Partition > 0 {
			return nil
		}
		return c.Members[0]
	})
	options := saramawrap.Options{
		Assignors: []strategy.Assignor{forgetful}, Metrics: m, Logger: slog.New(slog.DiscardHandler),
	}
	group, err := options.NewConsumerGroup(cluster.ListenAddrs(), "billing", sarama.NewConfig())
	if err != nil {
		panic(err)
	}
	defer group.Close()

	handler := scraper{promhttp.HandlerFor(registry, promhttp.HandlerOpts{})}
	if err := group.Consume(context.Background(), []string{"orders"}, handler); err != nil {
		panic(err)
	}
	// Output: assignkit_consumer_unassigned_partitions{client="",group="billing"} 2
}
