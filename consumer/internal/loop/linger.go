package loop

import (
	"context"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// The linger method runs during shutdown. It starts to commit marker offsets
// for newly added partitions, so that their next owners know that the
// partitions are new. It returns true if this call started the commits. The
// state machine must then wait for the commits before leaving the group.
func (l *Loop) linger() bool {
	if l.stopMarking != nil || !l.parts.Topics.UsesBaselines() {
		return false
	}
	ctx, cancel := l.opts.Shutdown.Step(l.opts.Shutdown.Callbacks, true)
	l.stopMarking = cancel
	l.opts.Shutdown.Workers.Go(func() {
		l.parts.Topics.MarkBeforeLeaving(ctx, l.reserve)
		l.postStep(membership.EndLinger{})
	})
	return true
}

// reserve implements [topics.Reserve] by asking the state machine.
func (l *Loop) reserve(ctx context.Context, parts []strategy.TopicPartition) ([]strategy.TopicPartition, bool) {
	var out membership.Output
	if l.Call(ctx, func() error { out = l.try(membership.Reserve{Partitions: parts}); return nil }) != nil {
		return nil, false
	}
	return out.Reserved, out.ReserveAgain
}
