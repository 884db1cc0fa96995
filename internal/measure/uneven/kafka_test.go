//go:build e2e && kafka

package uneven

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// reportCluster starts a real broker for the report.
func reportCluster(t *testing.T) *cluster {
	c := kafkatest.Start(t, kafkatest.Config{})
	client := c.Client()
	return &cluster{brokers: c.Addrs(), create: func(topic string) { client.Create(t, topic, partitions) }}
}
