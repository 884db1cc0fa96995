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

// retry calls attempt until it needs no repeat, as often as Sarama retries its own
// requests. Those cannot be cancelled, so an attempt may outlast ctx.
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

// persist repeats an operation while its error may pass and ctx lasts, because
// Sarama's retries end sooner than a broker's failover. The first attempt runs
// whole, even if ctx has ended.
func (o *ownership) persist(
	ctx context.Context, operation string, mayPass func(error) bool, attempt func(context.Context) error,
) error {
	err := attempt(context.WithoutCancel(ctx))
	if err == nil || !mayPass(err) || ctx.Err() != nil {
		return err
	}
	o.log.Warn(operation+" failed; retrying", "error", err)

	for wait.Sleep(ctx, max(o.config.Metadata.Retry.Backoff, minPause)) {
		next := attempt(ctx)
		if next == nil || !mayPass(next) && !errors.Is(next, context.Cause(ctx)) {
			return next
		}
		if ctx.Err() == nil { // otherwise the broker's error says more
			err = next
		}
	}
	return err
}

// isUnavailable reports whether an error means that the coordinator cannot respond
// now. Such an error says nothing about the member.
func isUnavailable(err error) bool {
	if code, responded := errors.AsType[sarama.KError](err); responded {
		return passes(code)
	}
	return err != nil && transport.KindOf(err) == transport.Other
}

// passes reports whether a coordinator's error is worth a retry.
func passes(code sarama.KError) bool {
	kind := wire.Code(code).Kind()
	return kind == wire.Moved || kind == wire.Transient
}
