package kafkago

import (
	"context"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// After consumes with assignkit until ctx ends or process fails.
func After(ctx context.Context, cfg consumer.Config, process func([]byte) error) error {
	c, err := consumer.New(cfg)
	if err != nil {
		return err
	}
	return c.Run(c.CloseOn(ctx, nil), func(_ context.Context, m *consumer.Message) error {
		return process(m.Value)
	})
}

// Bridge lets a member share a group with kafka-go's members, and with
// assignkit's that have the default assignor.
func Bridge(cfg *consumer.Config) {
	cfg.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{}), rangeassign.Assignor{Even: true}}
}

// StartAt takes the place of kafka.LastOffset during the migration. A partition
// that kafka-go has never committed then begins at the time of the deploy.
func StartAt(cfg *consumer.Config, deploy time.Time) {
	cfg.Start = callbacks.Start{From: callbacks.FromTimestamp, Time: deploy}
}
