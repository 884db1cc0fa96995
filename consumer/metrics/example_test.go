package metrics_test

import (
	"bufio"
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

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
)

// This example consumes three records, and then scrapes the consumer's metrics.
func Example() {
	cluster := exampleCluster("apple", "pear", "plum")
	defer cluster.Close()

	m := metrics.New(metrics.Config{Group: "billing", Client: "billing-1"})
	c, err := consumer.New(consumer.Config{
		Brokers: cluster.ListenAddrs(), Group: "billing", Topics: []string{"orders"}, Observer: m, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		panic(err)
	}
	if err := m.Watch(c); err != nil {
		panic(err)
	}
	registry := prometheus.NewRegistry()
	if err := registry.Register(m); err != nil {
		panic(err)
	}
	// A real program would pass this handler to http.Handle("/metrics",
	// handler).
	handler := promhttp.HandlerFor(registry, promhttp.HandlerOpts{})

	err = c.Run(context.Background(), func(_ context.Context, m *consumer.Message) error {
		if m.Offset == 2 {
			c.Stop()
		}
		return nil
	})
	if err != nil {
		panic(err)
	}

	page := httptest.NewRecorder()
	handler.ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for lines := bufio.NewScanner(page.Body); lines.Scan(); {
		if strings.HasPrefix(lines.Text(), "assignkit_consumer_moved_partitions_total") {
			fmt.Println(lines.Text())
		}
	}
	// Output:
	// assignkit_consumer_moved_partitions_total{change="assigned",client="billing-1",group="billing"} 1
	// assignkit_consumer_moved_partitions_total{change="lost",client="billing-1",group="billing"} 0
	// assignkit_consumer_moved_partitions_total{change="revoked",client="billing-1",group="billing"} 1
}

// exampleCluster starts an in-process Kafka cluster, and writes the records to
// the topic "orders".
func exampleCluster(records ...string) *kfake.Cluster {
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"))
	producer, err := sarama.NewSyncProducer(cluster.ListenAddrs(), nil)
	if err != nil {
		panic(err)
	}
	defer producer.Close()
	for _, record := range records {
		if _, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(record)}); err != nil {
			panic(err)
		}
	}
	return cluster
}
