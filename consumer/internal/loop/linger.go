package loop

import (
	"context"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// linger begins to store the starts of added partitions, during shutdown. It
// returns true if this call began that. The state machine must then wait for
// the commits before leaving the group.
func (l *Loop) linger() bool {
	if l.stopStoring != nil || !l.parts.Starts.Active() {
		return false
	}
	ctx, cancel := l.opts.Shutdown.Step(l.opts.Shutdown.Callbacks, true)
	l.stopStoring = cancel
	l.opts.Shutdown.Workers.Go(func() {
		l.parts.Starts.StoreBeforeLeaving(ctx, l.reserve)
		l.postStep(membership.EndLinger{})
	})
	return true
}

// reserve implements [starts.Reserve] by asking the state machine.
func (l *Loop) reserve(ctx context.Context, parts []strategy.TopicPartition) ([]strategy.TopicPartition, bool) {
	var out membership.Output
	if l.Call(ctx, func() error { out = l.try(membership.Reserve{Partitions: parts}); return nil }) != nil {
		return nil, false
	}
	return out.Reserved, out.ReserveAgain
}
