//go:build kafka

package saramagroup_test

import (
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

func TestKafkaFetchSizes(t *testing.T) {
	k := kafkatest.Start(t, kafkatest.Config{})
	client := k.Client()
	c := cluster{
		addrs: k.Addrs(), config: kafkatest.ClientConfig,
		create: func(t *testing.T, topic string, partitions int32) { client.Create(t, topic, partitions) },
	}
	for name, fc := range fetchSizeCases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			fc.run(t, c)
		})
	}
}
