package franzbalancer

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

func TestClusterFindsAMovedLeader(t *testing.T) {
	brokers := embeddedtest.Start(t, embedded.Options{Brokers: 2}, embedded.Topic{Name: "orders", Partitions: 1})
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers.Addrs()...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	c, p := cluster{client: client}, strategy.TopicPartition{Topic: "orders"}
	old := brokers.Fake().LeaderFor("orders", 0)
	if led, err := c.ByLeader(t.Context(), []strategy.TopicPartition{p}, false); len(led[old]) != 1 {
		t.Fatalf("ByLeader = %v, %v, want the partition on broker %d", led, err, old)
	}
	if err := brokers.Fake().MoveTopicPartition("orders", 0, 1-old); err != nil {
		t.Fatal(err)
	}

	_, failed, err := c.ListOffsets(t.Context(), old, host.Offsets{p: host.Newest})
	if !errors.Is(failed[p], host.ErrMoved) {
		t.Errorf("ListOffsets at the old leader = %v, %v, want ErrMoved", failed, err)
	}
	if led, err := c.ByLeader(t.Context(), []strategy.TopicPartition{p}, true); len(led[1-old]) != 1 {
		t.Errorf("ByLeader after the move = %v, %v, want the partition on broker %d", led, err, 1-old)
	}
}
