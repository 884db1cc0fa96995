package callbacks

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Log wraps cb and logs each call when it returns. The level is Info, or Warn
// for a loss, or Error if cb failed or panicked. A panic is returned as a
// [*strategy.PanicError]. The start of each call is logged at level Debug.
//
// If cb is nil, the returned callbacks do nothing but log, which is useful in a
// [Chain]. If logger is nil, Log uses [slog.Default].
//
// The attributes are:
//
//   - group, member and generation
//   - added or removed: the partitions, such as "orders[0-3,7] payments[1]";
//     long lists are truncated
//   - count: the number of partitions added or removed
//   - partition: replaces the list and the count in [OnPrepare] calls
//   - current: the number of partitions that the member now owns
//   - took: the duration of the call
//   - reason and cause, for a loss
//   - error after a failure, and stack after a panic
//
// Partition lists are formatted only if the line is logged. Several consumers can
// share the result if they can share cb.
func Log(cb Callbacks, logger *slog.Logger) Callbacks {
	if cb == nil {
		cb = Funcs{}
	}
	return logging{inner: cb, logger: logger}
}

type logging struct {
	inner  Callbacks
	logger *slog.Logger
}

// Unwrap lets a host check the callbacks.
func (l logging) Unwrap() []Callbacks { return []Callbacks{l.inner} }

func (l logging) Assigned(ctx context.Context, a *Assignment) error {
	attrs := append(eventAttrs(&a.Event), partitionAttrs("added", a.Added)...)
	return l.call(ctx, line{"assigning partitions", "partitions assigned", slog.LevelInfo, attrs}, func() error {
		return l.inner.Assigned(ctx, a)
	})
}

func (l logging) Revoked(ctx context.Context, r *Revocation) error {
	attrs := append(eventAttrs(&r.Event), partitionAttrs("removed", r.Removed)...)
	return l.call(ctx, line{"revoking partitions", "partitions revoked", slog.LevelInfo, attrs}, func() error {
		return l.inner.Revoked(ctx, r)
	})
}

func (l logging) Lost(ctx context.Context, loss *Loss) error {
	attrs := append(eventAttrs(&loss.Event), partitionAttrs("removed", loss.Removed)...)
	attrs = append(attrs, slog.String("reason", string(loss.Reason)))
	if loss.Err != nil {
		attrs = append(attrs, slog.Any("cause", loss.Err))
	}

	return l.call(ctx, line{"losing partitions", "partitions lost", slog.LevelWarn, attrs}, func() error {
		return l.inner.Lost(ctx, loss)
	})
}

func (l logging) preparer() OnPrepare {
	inner := PreparerOf(l.inner)
	if inner == nil {
		return nil
	}

	logged := func(before, after string, f prepareFunc) prepareFunc {
		return func(ctx context.Context, p *Preparation) error {
			partition := strategy.ByTopic([]strategy.TopicPartition{p.Partition})
			attrs := append(eventAttrs(&p.Event), slog.Any("partition", lazyList(partition)))
			return l.call(ctx, line{before, after, slog.LevelInfo, attrs}, func() error { return f(ctx, p) })
		}
	}

	return prepareFuncs{
		prepare: logged("preparing a partition", "partition prepared", inner.Preparing),
		discard: logged("discarding a prepared partition", "prepared partition discarded", inner.Discarded),
	}
}

// A line holds the log messages for the start and end of a call.
type line struct {
	before, after string
	level         slog.Level
	attrs         []slog.Attr
}

// call runs f, and logs its start and its outcome. It returns f's error or
// panic.
func (l logging) call(ctx context.Context, entry line, f func() error) error {
	// Look up the default logger on each call, as slog.SetDefault may run after
	// Log.
	logger := l.logger
	if logger == nil {
		logger = slog.Default()
	}

	logger.LogAttrs(ctx, slog.LevelDebug, entry.before, entry.attrs...)
	started := time.Now()
	err := protect(f)

	took := slog.Duration("took", time.Since(started))
	attrs := append(entry.attrs, took) //nolint:gocritic // entry.attrs is of no further use
	if err != nil {
		entry.level = slog.LevelError
		attrs = append(attrs, slog.Any("error", err))
		if panicked, ok := errors.AsType[*strategy.PanicError](err); ok {
			attrs = append(attrs, slog.String("stack", string(panicked.Stack)))
		}
	}
	logger.LogAttrs(ctx, entry.level, entry.after, attrs...)
	return err
}

func eventAttrs(e *Event) []slog.Attr {
	return []slog.Attr{
		slog.String("group", e.Group), slog.String("member", e.Member), slog.Int("generation", int(e.Generation)),
		slog.Int("current", strategy.Count(e.Current)),
	}
}

func partitionAttrs(key string, list []strategy.TopicPartitions) []slog.Attr {
	return []slog.Attr{slog.Any(key, lazyList(list)), slog.Int("count", strategy.Count(list))}
}

// A lazyList is a partition list that is formatted only if it is logged.
type lazyList []strategy.TopicPartitions

// LogValue formats the partition list.
func (l lazyList) LogValue() slog.Value { return slog.StringValue(text(l)) }
