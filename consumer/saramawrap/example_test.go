package saramawrap_test

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/saramawrap"
	"github.com/assignkit/assignkit/strategy"
)

// A printer is a handler that was written for Sarama.
type printer struct{ stop context.CancelFunc }

func (p printer) Setup(sarama.ConsumerGroupSession) error {
	fmt.Println("Setup")
	p.stop()
	return nil
}

func (printer) Cleanup(sarama.ConsumerGroupSession) error {
	fmt.Println("Cleanup")
	return nil
}

func (printer) ConsumeClaim(s sarama.ConsumerGroupSession, c sarama.ConsumerGroupClaim) error {
	for m := range c.Messages() {
		s.MarkMessage(m, "")
	}
	return nil
}

func Example() {
	cluster := kfake.MustCluster(kfake.SeedTopics(3, "orders")) // stands in for Kafka
	defer cluster.Close()

	modulo := func(c strategy.Choice) *strategy.Member { return c.Members[int(c.Partition)%len(c.Members)] }
	options := saramawrap.Options{
		Assignors: []strategy.Assignor{strategy.Choose("modulo", modulo)},
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				fmt.Println("assigned", a.Added)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				fmt.Println("revoked", r.Removed)
				return nil
			},
			OnLost: func(_ context.Context, l *callbacks.Loss) error {
				fmt.Println("lost", l.Removed)
				return nil
			},
		},
		Logger: slog.New(slog.DiscardHandler),
	}
	group, err := options.NewConsumerGroup(cluster.ListenAddrs(), "billing", sarama.NewConfig())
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
	// Output:
	// assigned [{orders [0 1 2]}]
	// Setup
	// Cleanup
	// revoked [{orders [0 1 2]}]
}
