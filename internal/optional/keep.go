package optional

import "context"

type firstSeedKey struct{}

// KeepFirstSeed returns a context for a bench.Suite, which then applies
// Options.Keep only to its first seed.
func KeepFirstSeed(ctx context.Context) context.Context {
	return context.WithValue(ctx, firstSeedKey{}, true)
}

// KeepsFirstSeed reports whether ctx comes from [KeepFirstSeed].
func KeepsFirstSeed(ctx context.Context) bool { return ctx.Value(firstSeedKey{}) != nil }
