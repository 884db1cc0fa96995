package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// A FailurePolicy says what to do when a handler returns an error or panics, which is then a [*strategy.PanicError]. The zero value ends Run, with the
// record not committed.
//
// A record is tried Retries times more, on its partition's goroutine: the partition waits, others go on. Then DeadLetter is given it, if
// there is one, and if that returns nil the record counts as processed. Otherwise Then decides.
//
// A batch is retried whole. With DeadLetter or ThenSkip, the handler then gets
// its parts, in order, until only the records that fail are left. Each of those
// is treated as above. A [*RecordError] names the record and saves the search.
type FailurePolicy struct {
	Retries    int           // how often to try again. Negative: until it succeeds, or the partition goes
	Backoff    time.Duration // before the first retry, doubled before each further one. 0: 100 ms
	MaxBackoff time.Duration // 0: 10 s

	// DeadLetter stores a record that could not be processed somewhere else. It runs on the partition's goroutine, with the handler's
	// context. May be nil.
	DeadLetter func(ctx context.Context, m *Message, err error) error
	Then       Then // what happens to a record that still fails. 0: Run ends
}

// Then is what to do with a record that could not be processed, by a [FailurePolicy].
type Then uint8

// What there is.
const (
	ThenStop Then = iota // end Run with a [*HandlerError]; whoever gets the partition next tries again
	ThenSkip             // go on; the record counts as processed
)

func (f *FailurePolicy) check() error {
	switch {
	case f.Then > ThenSkip:
		return fmt.Errorf("consumer: Failure.Then is %d; there are ThenStop and ThenSkip", f.Then)
	case f.Retries < 0 && (f.DeadLetter != nil || f.Then == ThenSkip):
		return errors.New("consumer: Failure.Retries is negative, which is for ever: DeadLetter and ThenSkip would never come")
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

// settle deals with a failure of the handler, and returns whether the records count as processed. Otherwise the partition's goroutine is to end: it
// was stopped, or has ended Run.
func (w *handling) settle(err error, messages []Message, again func() error) bool {
	return w.retry(err, messages, again,
		func(err error, attempts int) bool { return w.giveUp(err, attempts, messages) })
}

// retry is settle with a function for what follows the last attempt.
func (w *handling) retry(err error, messages []Message, again func() error, giveUp func(error, int) bool) bool {
	f := w.policy
	defer w.obstacles.clear(w)
	for n := 1; ; n++ {
		if w.ctx.Err() != nil {
			return false // the handler was told to end
		}
		if w.repositioned(err) {
			return true
		}
		if f.Retries >= 0 && n > f.Retries {
			w.obstacles.clear(w)
			return giveUp(err, n)
		}
		w.retrying(w.handlerError(err, messages), n)
		if !w.await(f.wait(n)) {
			return false
		}
		if w.told.Load() && !w.goOn(w.reading, messages[0].Offset) {
			return w.reading.Err() == nil // sought elsewhere: it does not matter any more
		}
		w.progress.Retry()
		if err = again(); err == nil {
			return true
		}
	}
}

// retrying reports a failure that is tried again. The caller clears the obstacle.
func (w *handling) retrying(err *HandlerError, attempt int) {
	w.obstacles.set(w, w.failingTime, fmt.Errorf("consumer: retrying without success: %w", err))
	w.failed(err, attempt, "retry")
}

// giveUp is what follows the last attempt. With several messages, it ends Run.
func (w *handling) giveUp(err error, attempt int, messages []Message) bool {
	f := w.policy
	if f.DeadLetter != nil {
		w.failed(w.handlerError(err, messages), attempt, "dead letter")
		buried := enterDeadLetter(w.ctx, f.DeadLetter, &messages[0], err)
		if buried == nil {
			return true
		}
		if w.ctx.Err() != nil {
			return false
		}
		err = errors.Join(err, buried)
	}
	failure := w.handlerError(err, messages)
	if f.Then == ThenSkip {
		w.failed(failure, attempt, "skip")
		return true
	}
	w.failed(failure, attempt, "stop")
	w.fail(failure)
	return false
}

func (w *handling) failed(err *HandlerError, attempt int, next string) {
	w.observe(HandlerFailed{Attempt: attempt, Next: next, Err: err})
}

// await waits, or until the partition is sought elsewhere, and returns false if it is stopped meanwhile. Nothing is in work then.
func (w *handling) await(d time.Duration) bool {
	defer w.progress.Begin(w.progress.InFlight())
	w.progress.Idle()
	timer := time.NewTimer(d)
	defer timer.Stop()
	for !w.sought() {
		select {
		case <-timer.C:
			return true
		case <-w.nudge:
		case <-w.reading.Done():
			return false
		}
	}
	return true
}
