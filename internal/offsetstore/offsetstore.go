// Package offsetstore is what the consumer and package sqlstate tell each other
// beyond the public API.
package offsetstore

import (
	"context"
	"errors"

	"github.com/assignkit/assignkit/strategy"
)

// ErrSuperseded matches the error of a write that a store rejects, because another
// process has claimed the partition since OnAssign.
var ErrSuperseded = errors.New("another process has claimed the partition")

// A SeekLimit lowers next, the offset after a partition's records in flight, to the
// target of a seek since their delivery.
type SeekLimit func(ctx context.Context, p strategy.TopicPartition, next int64) (int64, error)

type seekLimitKey struct{}

// WithSeekLimit returns a context for OnAssign that carries limit.
func WithSeekLimit(ctx context.Context, limit SeekLimit) context.Context {
	return context.WithValue(ctx, seekLimitKey{}, limit)
}

// SeekLimitOf returns the limit that OnAssign's context carries, or nil.
func SeekLimitOf(ctx context.Context) SeekLimit {
	limit, _ := ctx.Value(seekLimitKey{}).(SeekLimit)
	return limit
}
