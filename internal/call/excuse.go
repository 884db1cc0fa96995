package call

import (
	"context"
	"sync/atomic"
)

// An Excuse says whether an assignor's constraints are all that may keep a
// partition from a member. Only the checks of strategytest ask.
type Excuse int32

// The excuses, in ascending order of strength.
const (
	// ExcuseNone means that the constraints have to explain it.
	ExcuseNone Excuse = iota
	// ExcuseUnknown means that a plugin may have reasons that it does not
	// state.
	ExcuseUnknown
	// ExcuseDeclined means that the function of strategy.Choose returned nil.
	ExcuseDeclined
)

// WatchExcuse returns a context for one call of Assign, and a function that
// returns the strongest excuse that the call has noted.
func WatchExcuse(ctx context.Context) (context.Context, func() Excuse) {
	noted := new(atomic.Int32)
	ctx = With(ctx, func(c *Call) { c.excuse = noted })
	return ctx, func() Excuse { return Excuse(noted.Load()) }
}

// NoteExcuse passes an excuse to [WatchExcuse], if ctx comes from it.
func NoteExcuse(ctx context.Context, excuse Excuse) {
	if noted := From(ctx).excuse; noted != nil && excuse > Excuse(noted.Load()) {
		noted.Store(int32(excuse))
	}
}
