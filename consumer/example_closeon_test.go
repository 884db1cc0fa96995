package consumer_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/assignkit/assignkit/consumer"
)

// A service consumes until SIGINT or SIGTERM, and then hands its partitions
// over. A second signal ends it at once.
func ExampleConsumer_CloseOn() {
	c, err := consumer.New(consumer.Config{
		Brokers: []string{"localhost:9092"}, Group: "billing", Topics: []string{"orders"},
	})
	if err != nil {
		log.Fatal(err)
	}
	ctx := c.CloseOn(signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM))
	err = c.Run(ctx, func(_ context.Context, m *consumer.Message) error {
		fmt.Println(string(m.Value))
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}
}
