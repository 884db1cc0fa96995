package consume

import (
	"context"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/strategy"
)

// checkPrepare refuses flags that would do nothing without --on-prepare.
func (o *options) checkPrepare() error {
	switch {
	case o.prepareTimeout < 0:
		return cmdutil.Usage("--prepare-timeout %v: must not be negative", o.prepareTimeout)
	case o.onPrepare == "" && o.onDiscard != "":
		return cmdutil.Usage("--on-discard requires --on-prepare")
	case o.onPrepare == "" && o.prepareTimeout != 0:
		return cmdutil.Usage("--prepare-timeout requires --on-prepare")
	}
	return nil
}

// callbacks returns the consumer's callbacks. They include OnPrepare only with
// --on-prepare, because using OnPrepare adds a rebalance when partitions move.
func (s *session) callbacks() callbacks.Callbacks {
	o := s.options
	if o.onPrepare == "" {
		return s
	}
	return callbacks.Funcs{
		OnAssign: s.Assigned, OnRevoke: s.Revoked, OnLost: s.Lost,
		OnPrepare: s.preparationHook("prepare", o.onPrepare), OnDiscard: s.preparationHook("discard", o.onDiscard),
	}
}

// preparationHook returns a callback that prints an event and runs its command.
func (s *session) preparationHook(event, command string) func(context.Context, *callbacks.Preparation) error {
	return func(ctx context.Context, p *callbacks.Preparation) error {
		list := strategy.ByTopic([]strategy.TopicPartition{p.Partition})
		s.keep(s.printer.event(event, &p.Event, list, ""))
		return s.hook("on-"+event, command).run(ctx, event, &p.Event, list, "")
	}
}
