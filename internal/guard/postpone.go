package guard

import (
	"context"

	"github.com/assignkit/assignkit/strategy"
)

// A Postponer keeps a call until a lost partition's handler has returned. It
// returns false, and keeps nothing, if that handler is not running.
type Postponer func(strategy.TopicPartition, LateCall) bool

// A LateCall gets the partitions that the member owns by then.
type LateCall func(current []strategy.TopicPartitions) error

type postponerKey struct{}

// WithPostponer returns the context for a host's call of OnLost.
func WithPostponer(ctx context.Context, p Postponer) context.Context {
	return context.WithValue(ctx, postponerKey{}, p)
}

// Postpone calls the context's [Postponer]. It returns false if there is none.
func Postpone(ctx context.Context, p strategy.TopicPartition, call LateCall) bool {
	postpone, ok := ctx.Value(postponerKey{}).(Postponer)
	return ok && postpone(p, call)
}
