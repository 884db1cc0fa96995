// Command quickstart reads the topic orders with package consumer and an
// assignor of its own, until Ctrl-C or SIGTERM. Its arguments are the brokers'
// addresses.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// modulo gives partition n to the nth member that may read it, wrapping around.
func modulo(c strategy.Choice) *strategy.Member {
	return c.Members[int(c.Partition)%len(c.Members)]
}

func consume(ctx context.Context, brokers []string) error {
	c, err := consumer.New(consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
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
	})
	if err != nil {
		return err
	}
	ctx = c.CloseOn(signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)) // hands over, then leaves
	return c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		fmt.Println(m.Topic, m.Partition, m.Offset)
		return nil
	})
}

func main() {
	if err := consume(context.Background(), os.Args[1:]); err != nil {
		log.Fatal(err)
	}
}
