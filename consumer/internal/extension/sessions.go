package extension

import (
	"context"

	"github.com/assignkit/assignkit/consumer/internal/saramahost/dropin"
)

// RunSessions takes the place of Run for a consumer with [Options.DropIn].
func RunSessions(ctx context.Context, c consumer, sessions *dropin.Sessions) error {
	return c.runSlot().run(ctx, sessions)
}

// A RunSlot is embedded in consumer.Consumer, and holds the function behind
// [RunSessions].
type RunSlot struct {
	run func(context.Context, *dropin.Sessions) error
}

// NewRunSlot returns a slot that holds run.
func NewRunSlot(run func(context.Context, *dropin.Sessions) error) RunSlot { return RunSlot{run} }

func (s *RunSlot) runSlot() *RunSlot { return s }

type consumer interface{ runSlot() *RunSlot }
