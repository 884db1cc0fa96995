package saramawrap

import (
	"context"
	"errors"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/kafka/transport"
)

// retry calls attempt until that asks for no repeat, at most as often as Sarama
// retries its own requests. Sarama's requests cannot be cancelled, so the
// attempts run on another goroutine. If ctx ends, retry returns at once, and
// the current attempt goes on.
func retry[T any](ctx context.Context, config *sarama.Config, attempt func() (_ T, repeat bool, _ error)) (T, error) {
	var result T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		for left := config.Metadata.Retry.Max; ; left-- {
			var repeat bool
			result, repeat, err = attempt()
			if !repeat || left <= 0 || !wait.Sleep(ctx, config.Metadata.Retry.Backoff) {
				return
			}
		}
	}()

	select {
	case <-done:
		return result, err
	case <-ctx.Done():
		return *new(T), context.Cause(ctx)
	}
}

// minPause keeps a short Metadata.Retry.Backoff from causing a busy loop.
const minPause = 50 * time.Millisecond

// retryWhile repeats an operation while its error is retriable and ctx lasts,
// because Sarama's retries end sooner than a broker's failover. The first
// attempt runs to its end even if ctx has ended, so that a shutdown still gets
// one try.
func (o *ownership) retryWhile(
	ctx context.Context, operation string, retriable func(error) bool, attempt func(context.Context) error,
) error {
	err := attempt(context.WithoutCancel(ctx))
	if err == nil || !retriable(err) || ctx.Err() != nil {
		return err
	}
	o.log.Warn(operation+" failed; retrying", "error", err)

	for wait.Sleep(ctx, max(o.config.Metadata.Retry.Backoff, minPause)) {
		next := attempt(ctx)

		// An attempt that ctx has cut short is no result. The broker's last
		// error says more, so that is kept.
		if next == nil || !retriable(next) && !errors.Is(next, context.Cause(ctx)) {
			return next
		}
		if ctx.Err() == nil {
			err = next
		}
	}
	return err
}

// isUnavailable reports whether an error means that the coordinator cannot
// respond now. Such an error says nothing about the member.
func isUnavailable(err error) bool {
	if code, responded := errors.AsType[sarama.KError](err); responded {
		return isRetriable(code)
	}
	return err != nil && transport.KindOf(err) == transport.Other
}

// isRetriable reports whether a coordinator's error is worth a retry.
func isRetriable(code sarama.KError) bool {
	kind := wire.Code(code).Kind()
	return kind == wire.Moved || kind == wire.Transient
}
