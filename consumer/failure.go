package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
)

// A FailurePolicy says what to do when a handler returns an error or panics. A
// panic becomes a [*strategy.PanicError]. The zero value ends Run without
// committing the record.
//
// First the record is retried up to Retries times. Its partition waits during
// the retries, while other partitions continue. Next, if DeadLetter is set, it
// receives the record. The record counts as processed if DeadLetter returns
// nil. Otherwise the Then field decides what happens. With [Config.Workers], only
// records of the same key wait during the retries.
//
// A failed batch is first retried as a whole. With DeadLetter or [ThenSkip],
// the consumer then splits the batch to find the failing records, and passes
// the parts to the handler in order. Each failing record is treated as
// described above. To avoid this search, return a [*RecordError] that names the
// record.
type FailurePolicy struct {
	// Retries is how many times a failed record is retried. If it is negative,
	// retries continue until the record succeeds or the partition is revoked.
	Retries int
	// Backoff is the wait before the first retry. It doubles each time. 0: 100 ms
	Backoff time.Duration
	// MaxBackoff is the longest wait between retries. 0: 10 s
	MaxBackoff time.Duration

	// DeadLetter stores a failed record elsewhere. It runs on the partition's
	// goroutine or on a worker, with the handler's context. May be nil.
	DeadLetter func(ctx context.Context, m *Message, err error) error
	Then       Then // what happens to a record that still fails. 0: Run ends
}

// Then is the last step of a [FailurePolicy].
type Then uint8

// Actions for a record that still fails after retries and dead-lettering.
const (
	ThenStop Then = iota // end Run with a [*HandlerError]; the next owner retries
	ThenSkip             // continue; the record counts as processed
)

func (f *FailurePolicy) check() error {
	switch {
	case f.Then > ThenSkip:
		return fmt.Errorf("consumer: invalid Failure.Then value %d; use ThenStop or ThenSkip", f.Then)
	case f.Retries < 0 && (f.DeadLetter != nil || f.Then == ThenSkip):
		return errors.New("consumer: a negative Failure.Retries retries forever, so DeadLetter and ThenSkip never " +
			"apply")
	}
	return nil
}

// wait returns how long to wait before retry number n, from 1.
func (f *FailurePolicy) wait(n int) time.Duration {
	d := f.Backoff
	for i := 1; i < n && d < f.MaxBackoff; i++ {
		d *= 2
	}
	return min(d, max(f.MaxBackoff, f.Backoff))
}

// splits reports whether a batch that fails is split.
func (f *FailurePolicy) splits() bool { return f.DeadLetter != nil || f.Then == ThenSkip }

// exhausted reports whether no retry follows an attempt.
func (f *FailurePolicy) exhausted(attempt int) bool { return f.Retries >= 0 && attempt > f.Retries }

// failingTime is how long a record may fail before that counts against
// readiness, unless StuckAfter is shorter.
const failingTime = 10 * time.Second

// settle applies the policy to a handler's failure, and reports whether the
// messages count as processed. If not, the partition's goroutine is to end.
func (s *sink) settle(err error, messages []Message, again func() error) bool {
	return s.retry(err, messages, again,
		func(err error, attempts int) bool { return s.giveUp(err, attempts, messages) })
}

// retry is settle with a function for what follows the last attempt.
func (s *sink) retry(err error, messages []Message, again func() error, giveUp func(error, int) bool) bool {
	defer s.problems.Clear(s.Partition)
	for attempt := 1; ; attempt++ {
		switch {
		case s.Handlers.Err() != nil:
			return false // the handler was cancelled
		case s.repositionedBy(err):
			return true
		case errors.Is(err, errDeferWithoutWorkers): // the policy might skip every record
			s.failRun(s.handlerError(err, messages), attempt)
			return false
		case s.cfg.Failure.exhausted(attempt):
			s.problems.Clear(s.Partition)
			return giveUp(err, attempt)
		}
		if s.retrying(s.Partition, s.handlerError(err, messages), attempt); !s.backOff(attempt) {
			return false
		}
		if s.Interrupted() && !s.resume(s.Reading, messages[0].Offset) {
			return s.Reading.Err() == nil // after a seek the failure no longer matters
		}
		s.Progress.Retry()
		if err = again(); err == nil {
			return true
		}
	}
}

// giveUp follows the last attempt. With several messages, it ends Run.
func (s *sink) giveUp(err error, attempt int, messages []Message) bool {
	f := &s.cfg.Failure
	if f.DeadLetter != nil {
		s.failed(s.handlerError(err, messages), attempt, "dead letter")
		storeErr := enterDeadLetter(s.Handlers, f.DeadLetter, &messages[0], err)
		if storeErr == nil || s.Handlers.Err() != nil {
			return storeErr == nil
		}
		err = errors.Join(err, storeErr)
	}
	if f.Then == ThenSkip {
		s.failed(s.handlerError(err, messages), attempt, "skip")
		return true
	}
	s.failRun(s.handlerError(err, messages), attempt)
	return false
}

// callReset calls the functions of [callbacks.Assignment.OnReset]. It retries
// them as often as a handler, and then ends Run.
func (s *sink) callReset(f callbacks.ResetFunc, r callbacks.Reset) bool {
	s.Progress.Begin(r.Next)
	defer s.Progress.Idle()
	defer s.problems.Clear(s.Partition)
	for attempt := 1; ; attempt++ {
		err := enterCode(func() error { return f(s.Handlers, r) })
		if err == nil || s.Handlers.Err() != nil {
			return err == nil
		}
		failure := &HandlerError{Partition: s.At, Offset: r.Next, Err: fmt.Errorf("OnReset: %w", err)}
		if s.cfg.Failure.exhausted(attempt) {
			s.failRun(failure, attempt)
			return false
		}
		if s.retrying(s.Partition, failure, attempt); !s.backOff(attempt) {
			return false
		}
		if s.Repositioned() {
			return true
		}
	}
}

// backOff waits before a retry, with nothing in flight. A seek ends the wait. It
// returns false if the partition is stopped.
func (s *sink) backOff(attempt int) bool {
	defer s.Progress.Begin(s.Progress.InFlight())
	s.Progress.Idle()
	timer := time.NewTimer(s.cfg.Failure.wait(attempt))
	defer timer.Stop()
	for !s.Repositioned() {
		select {
		case <-timer.C:
			return true
		case <-s.Changes():
		case <-s.Reading.Done():
			return false
		}
	}
	return true
}

// repositionedBy reports whether a handler's error only announces its own seek.
func (s *sink) repositionedBy(err error) bool {
	if !s.Repositioned() || !errors.Is(err, callbacks.ErrRepositioned) {
		return false
	}
	s.log.Warn("handler repositioned its partition", "partition", name(s.At), "error", err)
	return true
}

// handlerError says which of the messages failed, as far as that is known.
func (s *sink) handlerError(err error, messages []Message) *HandlerError {
	if i := culprit(err, messages); i >= 0 {
		return &HandlerError{Partition: s.At, Offset: messages[i].Offset, Err: err}
	}
	first := slices.MinFunc(messages, func(a, b Message) int { return cmp.Compare(a.Offset, b.Offset) })
	return &HandlerError{Partition: s.At, Offset: first.Offset, Records: len(messages), Err: err}
}

// retrying reports a failure that is retried. The caller clears the problem,
// which has the given key.
func (r *runner) retrying(key any, err *HandlerError, attempt int) {
	r.problems.Set(key, min(r.cfg.StuckAfter, failingTime), fmt.Errorf("consumer: retrying without success: %w", err))
	r.failed(err, attempt, "retry")
}

// failRun ends Run because of a handler.
func (r *runner) failRun(err *HandlerError, attempt int) {
	r.failed(err, attempt, "stop")
	r.fail(err)
}

func (r *runner) failed(err *HandlerError, attempt int, next string) {
	r.observe(HandlerFailed{Attempt: attempt, Next: next, Err: err})
}
