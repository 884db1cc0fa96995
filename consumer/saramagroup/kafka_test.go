//go:build kafka

package saramagroup_test

import (
	"flag"
	"testing"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

var pauses = flag.Int("pauses", 0, "measure the pause of Close so many times")

func TestKafkaSaramaGroup(t *testing.T) {
	k := kafkatest.Start(t, kafkatest.Config{})
	client := k.Client()
	c := cluster{
		addrs: k.Addrs(), config: kafkatest.ClientConfig,
		create: func(t *testing.T, topic string, partitions int32) { client.Create(t, topic, partitions) },
	}
	t.Run("compare", func(t *testing.T) {
		compare(t, func(t *testing.T, _ string, test func(*testing.T, cluster)) {
			t.Parallel()
			test(t, c)
		})
	})
	t.Run("deploys", func(t *testing.T) { deploys(t, c) })
	for range *pauses {
		for _, kind := range []string{"sarama", "default", "hand-over"} {
			t.Run("pause/"+kind, func(t *testing.T) { t.Log(pauseOfClose(newRig(t, c, kinds[kind], partitions))) })
		}
	}
}
