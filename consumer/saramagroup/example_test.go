package saramagroup_test

import (
	"context"
	"fmt"
	"net/http"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/consumer/saramagroup"
)

// A printer is a handler that was written for Sarama.
type printer struct{ stop context.CancelFunc }

func (p printer) Setup(s sarama.ConsumerGroupSession) error {
	fmt.Println("claims:", s.Claims())
	p.stop()
	return nil
}

func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (printer) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for m := range c.Messages() {
		s.MarkMessage(m, "")
	}
	return nil
}

func Example() {
	cluster := kfake.MustCluster(kfake.SeedTopics(3, "orders")) // stands in for Kafka
	defer cluster.Close()

	group, err := saramagroup.NewConsumerGroup(cluster.ListenAddrs(), "billing", sarama.NewConfig())
	if err != nil {
		panic(err)
	}
	defer group.Close()
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{"orders"}, printer{stop}); err != nil {
			panic(err)
		}
	}
	// Output: claims: map[orders:[0 1 2]]
}

func ExampleGroup() {
	cluster := kfake.MustCluster(kfake.SeedTopics(3, "orders")) // stands in for Kafka
	defer cluster.Close()

	consumerGroup, err := saramagroup.NewConsumerGroup(cluster.ListenAddrs(), "billing", sarama.NewConfig())
	if err != nil {
		panic(err)
	}
	group := consumerGroup.(saramagroup.Group)
	http.NewServeMux().Handle("GET /readyz", health.Ready(group))
	fmt.Println(group.Stats().State, group.Ready())

	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	err = group.Consume(ctx, []string{"orders"}, printer{stop})
	if err != nil {
		panic(err)
	}
	fmt.Println("owned:", group.Stats().Owned) // the member stays until Close

	err = group.Close()
	fmt.Println(group.Stats().State, err)
	// Output:
	// down consumer: not running
	// claims: map[orders:[0 1 2]]
	// owned: [{orders [0 1 2]}]
	// ended <nil>
}
