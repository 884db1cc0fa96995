// Command migration moves a live group from another client to assignkit
// with a rolling deploy, on an in-process cluster. It deploys the service
// versions shown in docs/migrate/from-sarama.md and
// docs/migrate/from-franz-go.md.
//
//	go run ./examples/migration sarama
//	go run ./examples/migration franz-go
package main

import (
	"context"
	"errors"
	"io"
	"log"
	"log/slog"
	"os"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/saramagroup"
)

// A version is one release of the service. It consumes until ctx ends.
type version struct {
	name string
	run  func(ctx context.Context, brokers []string, process func([]byte) error) error
}

// migrations has the versions in the order in which they are deployed.
var migrations = map[string][]version{
	"sarama": {
		saramaVersion("before", sarama.NewConsumerGroup), saramaVersion("switched", saramagroup.NewConsumerGroup),
		saramaVersion("bridge", newBridgeGroup), saramaVersion("after", newFinalGroup),
	},
	"franz-go": {{"before", franzBefore}, {"after", franzAfter}},
}

func main() {
	if len(os.Args) != 2 || migrations[os.Args[1]] == nil {
		log.Fatal("usage: migration sarama|franz-go")
	}
	slog.SetLogLoggerLevel(slog.LevelWarn)
	if err := roll(context.Background(), migrations[os.Args[1]], os.Stdout); err != nil {
		log.Fatal(err)
	}
}

// roll deploys each version to a group of two members, one member at a time.
func roll(ctx context.Context, versions []version, out io.Writer) (err error) {
	g, err := newGroup(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.close()) }()
	// Start the members one at a time, because Sarama backs off for 2 s if
	// another member interrupts its join.
	for _, report := range []io.Writer{io.Discard, out} {
		g.start(ctx, versions[0])
		if err := g.settle(ctx, report); err != nil {
			return err
		}
	}
	for _, v := range versions[1:] {
		for range 2 {
			if err := g.stopOldest(); err != nil {
				return err
			}
			g.start(ctx, v)
			if err := g.settle(ctx, out); err != nil {
				return err
			}
		}
	}
	return nil
}
