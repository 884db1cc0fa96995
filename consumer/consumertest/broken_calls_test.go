package consumertest_test

import (
	"context"
	"errors"
	"runtime"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// TestDoesNotReturn covers calls that hang or end abnormally.
func TestDoesNotReturn(t *testing.T) {
	never := func() error { hang(); return nil }
	checkVirtual(t, []broken{
		{name: "waits for what comes only after it", rule: "returns",
			says: "OnAssign did not return after its 400ms deadline", options: brief,
			make: spoiled(func(_ *counter, f *callbacks.Funcs, _ *subject) {
				f.OnAssign = func(context.Context, *assignment) error { return never() }
			})},
		{name: "waits until it has no more time", rule: "returns",
			says: "OnRevoke returned only after its 400ms deadline", options: brief,
			make: spoiled(func(_ *counter, f *callbacks.Funcs, _ *subject) {
				f.OnRevoke = func(ctx context.Context, _ *revocation) error {
					<-ctx.Done()
					return ctx.Err()
				}
			})},
		{name: "ignores its context before", rule: "context",
			says: "did not return within 400ms after its context ended", options: brief,
			make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
				f.OnAssign = func(ctx context.Context, a *assignment) error {
					if ctx.Err() != nil {
						return never()
					}
					return c.load(ctx, a)
				}
			})},
		{name: "ignores its context meanwhile", rule: "context", says: "OnLost did not return within",
			options: brief, make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
				f.OnLost = func(ctx context.Context, l *loss) error {
					if deadline, _ := ctx.Deadline(); ctx.Err() != nil || time.Until(deadline) < 0 {
						return never()
					}
					return c.drop(ctx, l)
				}
			})},
		{name: "has a handler that hangs", rule: "returns",
			says: "the handler of orders-0 at offset 0 did not return within 400ms", options: brief,
			make: spoiled(func(_ *counter, _ *callbacks.Funcs, s *subject) {
				s.Handle = func(partition, int64) error { return never() }
			})},
		{name: "panics", rule: "panics", says: "OnAssign panicked: assignment to entry in nil map",
			make: spoiled(func(c *counter, _ *callbacks.Funcs, _ *subject) {
				c.kept = nil
			})},
		{name: "ends its goroutine", rule: "panics", says: "OnRevoke exited its goroutine",
			make: spoiled(func(_ *counter, f *callbacks.Funcs, _ *subject) {
				f.OnRevoke = func(context.Context, *revocation) error { runtime.Goexit(); return nil }
			})},
		{name: "has a handler that panics", rule: "panics",
			says: "the handler of orders-0 at offset 1 panicked: 1, in ",
			make: spoiled(func(c *counter, _ *callbacks.Funcs, s *subject) {
				s.Handle = func(p partition, offset int64) error {
					if offset == 1 {
						panic(offset)
					}
					return c.handle(p, offset)
				}
			})},
		{name: "cannot be asked", rule: "returns", says: "State did not return within 400ms", options: brief,
			make: spoiled(func(_ *counter, _ *callbacks.Funcs, s *subject) {
				s.State = func(partition) (string, bool) { return "", never() == nil }
			})},
		{name: "cannot be closed in time", rule: "returns", says: "closing the subject did not return",
			options: brief, make: spoiled(func(_ *counter, _ *callbacks.Funcs, s *subject) {
				s.Close = never
			})},
		{name: "cannot be made in time", rule: "returns", says: "newSubject did not return", options: brief,
			make: func(*host) subject {
				_ = never()
				return subject{}
			}},
		{name: "cannot be made", rule: "panics", says: "newSubject panicked: no",
			make: func(*host) subject { panic("no") }},
	})
}

// TestFails covers callbacks that fail or modify their arguments.
func TestFails(t *testing.T) {
	tune.Slow(t)
	t.Parallel()
	full := errors.New("disk full")
	check(t, []broken{
		{name: "fails at first", rule: "errors", says: "OnAssign failed: disk full",
			make: spoiled(func(_ *counter, f *callbacks.Funcs, _ *subject) {
				f.OnAssign = func(context.Context, *assignment) error { return full }
			})},
		{name: "fails to save", rule: "errors", says: "OnRevoke failed: disk full",
			make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
				f.OnRevoke = func(ctx context.Context, r *revocation) error { return errors.Join(c.save(ctx, r), full) }
			})},
		{name: "fails at losses", rule: "errors", says: "OnLost failed: disk full",
			make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
				f.OnLost = func(ctx context.Context, l *loss) error { return errors.Join(c.drop(ctx, l), full) }
			})},
		{name: "has a handler that fails", rule: "errors",
			says: "the handler of orders-0 at offset 0 failed: disk full",
			make: spoiled(func(_ *counter, _ *callbacks.Funcs, s *subject) {
				s.Handle = func(partition, int64) error { return full }
			})},
		{name: "cannot be closed", rule: "errors", says: "closing the subject failed: disk full",
			make: spoiled(func(_ *counter, _ *callbacks.Funcs, s *subject) {
				s.Close = func() error { return full }
			})},
		{name: "has no callbacks", rule: "errors", says: "no callbacks", make: func(*host) subject { return subject{} }},
		{name: "changes what it is handed", rule: "arguments", says: "the argument of OnRevoke orders-0 was changed", make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
			f.OnRevoke = func(ctx context.Context, r *revocation) error {
				err := c.save(ctx, r)
				r.Removed[0].Partitions[0] = 17
				return err
			}
		})},
		{name: "changes what it was handed before", rule: "arguments", says: "the argument of OnAssign orders-0 was changed", make: spoiled(func(c *counter, f *callbacks.Funcs, _ *subject) {
			var before *assignment
			f.OnAssign = func(ctx context.Context, a *assignment) error {
				if before != nil {
					before.Committed[partition{Topic: "orders"}] = callbacks.Offset{Offset: 1000}
				}
				before = a
				return c.load(ctx, a)
			}
		})},
	})
}
