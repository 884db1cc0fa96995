package optional

import "context"

type hooksKey struct{}

// ForHooks returns a context with which a plugin's Start starts the version that
// gets the hooks' calls. During an upgrade, that is not the latest.
func ForHooks(ctx context.Context) context.Context { return context.WithValue(ctx, hooksKey{}, true) }

// IsForHooks reports whether ctx comes from [ForHooks].
func IsForHooks(ctx context.Context) bool { return ctx.Value(hooksKey{}) != nil }
