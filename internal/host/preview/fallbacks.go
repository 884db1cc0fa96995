package preview

import (
	"context"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// WatchFallbacks returns a context for Assign, in which each fallback calls
// note with the assignor that it falls back to. The calls may be concurrent.
func WatchFallbacks(ctx context.Context, note func(next string)) context.Context {
	return withFallbacks(ctx, func(f *strategy.FallbackAssignor) {
		tell := f.OnFailure
		f.OnFailure = func(failure strategy.Failure) {
			note(failure.Next)
			if tell != nil {
				tell(failure)
			}
		}
	})
}

// withFallbacks returns a context in which each fallback runs as a changed
// copy. A preview cannot list them beforehand, as each member may have its own.
func withFallbacks(ctx context.Context, change func(*strategy.FallbackAssignor)) context.Context {
	return call.With(ctx, func(c *call.Call) {
		c.Substitute = func(f any) any {
			own := *f.(*strategy.FallbackAssignor)
			change(&own)
			return &own
		}
	})
}
