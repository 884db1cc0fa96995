// Command wrapped runs Sarama's own consumer group with an assignor, callbacks
// and state. It joins a group on a cluster in memory, and leaves. Given a lock
// file as its argument, it assigns with the plugin "team".
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// modulo deals out the partitions of each topic to the members in turn.
var modulo = strategy.Choose("modulo", func(c strategy.Choice) *strategy.Member {
	return c.Members[int(c.Partition)%len(c.Members)]
})

func main() {
	var err error
	if len(os.Args) > 1 {
		err = consumeWithPlugin(context.Background(), os.Args[1])
	} else {
		err = consume(context.Background(), modulo)
	}
	if err != nil {
		log.Fatal(err)
	}
}

func consumeWithPlugin(ctx context.Context, lockFile string) error {
	catalog, err := plugin.Open(plugin.Config{Lock: lockFile})
	if err != nil {
		return err
	}
	defer func() { _ = catalog.Close() }()

	team, err := catalog.Load("team")
	if err != nil {
		return err
	}
	if err := team.Start(ctx); err != nil {
		return err
	}
	assignor := strategy.Fallback(team, sticky.Assignor{})

	return consume(ctx, assignor)
}

func consume(ctx context.Context, assignor strategy.Assignor) error {
	cluster := kfake.MustCluster(kfake.SeedTopics(3, "orders")) // stands in for Kafka
	defer cluster.Close()

	config := sarama.NewConfig()
	config.Consumer.Group.Rebalance.GroupStrategies = []sarama.BalanceStrategy{
		sarama.NewBalanceStrategyCooperativeSticky(),
	}

	fmt.Println("joining with", assignor.Name())
	options := saramawrap.Options{
		Assignors: []strategy.Assignor{assignor},
		Callbacks: callbacks.Chain(logMoves, tallies),
	}
	group, err := options.NewConsumerGroup(cluster.ListenAddrs(), "billing", config)
	if err != nil {
		return err
	}
	defer func() { _ = group.Close() }()

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	for ctx.Err() == nil {
		if err := group.Consume(ctx, []string{"orders"}, handler{stop}); err != nil {
			return err
		}
	}
	return nil
}

// A handler is a usual Sarama handler, except that it ends the example as soon
// as it has partitions.
type handler struct{ stop context.CancelFunc }

func (h handler) Setup(sarama.ConsumerGroupSession) error {
	h.stop()
	return nil
}

func (handler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (handler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case m, open := <-claim.Messages():
			if !open {
				return nil
			}
			if err := count(session, m); err != nil {
				return err
			}
		case <-session.Context().Done():
			return nil
		}
	}
}
