package callbacks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Log wraps cb and logs each call when it returns. The level is Info, or Warn
// for a loss, or Error if cb failed or panicked. A panic is returned as a
// [*strategy.PanicError]. Each call is also logged at level Debug when it
// begins. A failure has a message of its own, such as "assigning partitions
// failed".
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

// Unwrap lets a client, such as package consumer, check the callbacks.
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

// A line holds the log messages for the beginning and the end of a call.
type line struct {
	before, after string
	level         slog.Level
	attrs         []slog.Attr
}

// call runs f, and logs its beginning and its outcome. It returns f's error or
// panic.
func (l logging) call(ctx context.Context, entry line, f func() error) error {
	// Look up the default logger on each call, because slog.SetDefault may run
	// after Log.
	logger := cmp.Or(l.logger, slog.Default())

	logger.LogAttrs(ctx, slog.LevelDebug, entry.before, entry.attrs...)
	started := time.Now()
	err := protect(f)

	took := slog.Duration("took", time.Since(started))
	attrs := append(entry.attrs, took) //nolint:gocritic // entry.attrs is of no further use
	if err != nil {
		entry.level = slog.LevelError
		entry.after = entry.before + " failed"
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

// textLimit caps a logged partition list, in bytes. A round-robin assignment
// gives a long list, because it has no consecutive partitions to print as
// ranges.
const textLimit = 1000

// text formats partitions as "orders[0-3,7] payments[1]". After textLimit
// bytes, it ends with a count such as "... 123 more".
func text(list []strategy.TopicPartitions) string {
	var out strings.Builder
	remaining := strategy.Count(list)
	for _, topic := range list {
		if out.Len() > 0 {
			out.WriteByte(' ')
		}
		out.WriteString(topic.Topic)

		separator := byte('[')
		for start := 0; start < len(topic.Partitions); {
			end := runEnd(topic.Partitions, start)
			out.WriteByte(separator)
			separator = ','
			writeRun(&out, topic.Partitions[start:end])
			remaining -= end - start
			start = end

			if out.Len() >= textLimit && remaining > 0 {
				fmt.Fprintf(&out, "] ... %d more", remaining)
				return out.String()
			}
		}
		out.WriteByte(']')
	}
	return out.String()
}

// runEnd returns the end of the run of consecutive numbers that begins at index
// start. Two numbers do not count as a run, because printing them as a range
// saves no space.
func runEnd(numbers []int32, start int) int {
	end := start + 1
	for end < len(numbers) && numbers[end] == numbers[end-1]+1 {
		end++
	}

	if end-start < 3 {
		return start + 1
	}
	return end
}

// writeRun writes consecutive numbers as "3-7", or a single one as "3".
func writeRun(b *strings.Builder, run []int32) {
	if len(run) == 1 {
		fmt.Fprint(b, run[0])
		return
	}
	fmt.Fprintf(b, "%d-%d", run[0], run[len(run)-1])
}
