// Command quickstart is the README's consumer. It reads the topic orders with an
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

// modulo gives partition n to the topic's nth reader, wrapping around.
type modulo struct{}

func (modulo) Name() string { return "modulo" }

func (modulo) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}
	owner := t.Unowned()
	for i := range owner {
		topic, partition := t.Locate(i)
		if readers := t.Readers(topic); len(readers) > 0 {
			owner[i] = readers[int(partition)%len(readers)]
		}
	}
	return t.Assignment(owner), nil
}

func consume(ctx context.Context, brokers []string) error {
	c, err := consumer.New(consumer.Config{
		Brokers: brokers, Group: "billing", Topics: []string{"orders"},
		Assignors: []strategy.Assignor{strategy.Cooperative(modulo{})},
		Callbacks: callbacks.Funcs{
			OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				fmt.Println("load state for", a.Added)
				return nil
			},
			OnRevoke: func(_ context.Context, r *callbacks.Revocation) error {
				fmt.Println("save state for", r.Removed)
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
