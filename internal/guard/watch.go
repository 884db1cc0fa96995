package guard

import (
	"context"
	"sync"
	"time"
)

// watchInterval is how often a watcher hears of a call that has not returned.
const watchInterval = time.Second

// A Wait describes a call of a strategy's code that has not returned.
type Wait struct {
	Strategy string // its specification
	Place    string // such as "step 2 (join a)"; may be empty
	Method   string
	// Duration counts the intervals that have passed, so it leaves out the time
	// in which the process was suspended.
	Duration time.Duration
}

type watchKey struct{}

// A watcher is the value of watchKey.
type watcher struct {
	report          func(Wait)
	strategy, place string
}

// WithWatcher returns a context in which [Watch] reports each slow call once a
// second. Reports of different calls may be concurrent.
func WithWatcher(ctx context.Context, report func(Wait)) context.Context {
	return context.WithValue(ctx, watchKey{}, watcher{report: report})
}

// ForStrategy returns a context whose calls belong to a strategy.
func ForStrategy(ctx context.Context, spec string) context.Context {
	w, ok := ctx.Value(watchKey{}).(watcher)
	if !ok {
		return ctx
	}

	w.strategy = spec
	return context.WithValue(ctx, watchKey{}, w)
}

// At returns a context whose calls happen at a place within that of ctx.
func At(ctx context.Context, place string) context.Context {
	w, ok := ctx.Value(watchKey{}).(watcher)
	if !ok {
		return ctx
	}

	if w.place != "" {
		w.place += ", "
	}
	w.place += place
	return context.WithValue(ctx, watchKey{}, w)
}

// Watch reports a call of a strategy's method to the watcher of ctx, if there is
// one, until ctx ends or stop is called.
func Watch(ctx context.Context, method string) (stop func()) {
	w, ok := ctx.Value(watchKey{}).(watcher)
	if !ok {
		return func() {}
	}

	// The lock makes stop wait for a report that has begun.
	var mu sync.Mutex
	var timer *time.Timer
	stopped := false
	wait := Wait{Strategy: w.strategy, Place: w.place, Method: method}
	tick := func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped || ctx.Err() != nil {
			return
		}
		wait.Duration += watchInterval
		w.report(wait)
		timer.Reset(watchInterval)
	}

	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(watchInterval, tick)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}

// AwaitWatched is [Await] under [Watch].
func AwaitWatched[T any](ctx context.Context, method string, f func() (T, error)) (T, error) {
	stop := Watch(ctx, method)
	defer stop()
	return Await(ctx, f)
}
