package optional

import "context"

type fallbackKey struct{}

// WatchFallbacks returns a context for Assign. Each strategy.FallbackAssignor that
// gets it calls note with the assignor that it falls back to. Unlike its field
// OnFailure, this works through any wrapper. The calls may be concurrent.
func WatchFallbacks(ctx context.Context, note func(next string)) context.Context {
	return context.WithValue(ctx, fallbackKey{}, note)
}

// NoteFallback calls the function of [WatchFallbacks], if there is one.
func NoteFallback(ctx context.Context, next string) {
	if note, ok := ctx.Value(fallbackKey{}).(func(string)); ok {
		note(next)
	}
}

type finalKey struct{}

// WithFinalErrors returns a context for the Assign of a strategy.FallbackAssignor
// without fallbacks. It says that the caller uses no last resort after an error,
// so that the failure's report names none.
func WithFinalErrors(ctx context.Context) context.Context {
	return context.WithValue(ctx, finalKey{}, true)
}

// HasFinalErrors reports whether ctx comes from [WithFinalErrors].
func HasFinalErrors(ctx context.Context) bool { return ctx.Value(finalKey{}) != nil }
