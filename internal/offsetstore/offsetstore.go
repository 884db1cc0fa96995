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

// A SeekCheck returns an error if a seek delivers any of the records in flight
// again. Their results and offset must then not be stored.
type SeekCheck func(ctx context.Context, p strategy.TopicPartition, first, next int64) error

type seekCheckKey struct{}

// WithSeekCheck returns a context for OnAssign that carries check.
func WithSeekCheck(ctx context.Context, check SeekCheck) context.Context {
	return context.WithValue(ctx, seekCheckKey{}, check)
}

// SeekCheckOf returns the check that OnAssign's context carries, or nil.
func SeekCheckOf(ctx context.Context) SeekCheck {
	check, _ := ctx.Value(seekCheckKey{}).(SeekCheck)
	return check
}
