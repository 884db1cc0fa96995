package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// A RecordError is returned by a [BatchHandler] to name the record that made the
// batch fail. The batch's other records still count as not processed.
type RecordError struct {
	Offset int64
	Err    error
}

func (e *RecordError) Error() string { return fmt.Sprintf("record at offset %d: %v", e.Offset, e.Err) }

// Unwrap returns the cause.
func (e *RecordError) Unwrap() error { return e.Err }

// culprit returns the index of the message that an error is about, or -1 if
// that is not known.
func culprit(err error, messages []Message) int {
	if len(messages) == 1 {
		return 0
	}
	if named, ok := errors.AsType[*RecordError](err); ok {
		return slices.IndexFunc(messages, func(m Message) bool { return m.Offset == named.Offset })
	}
	return -1
}

// handlerError says which of the messages failed, as far as that is known.
func (w *handling) handlerError(err error, messages []Message) *HandlerError {
	if i := culprit(err, messages); i >= 0 {
		return &HandlerError{Partition: w.at, Offset: messages[i].Offset, Err: err}
	}
	first := slices.MinFunc(messages, func(a, b Message) int { return cmp.Compare(a.Offset, b.Offset) })
	return &HandlerError{Partition: w.at, Offset: first.Offset, Records: len(messages), Err: err}
}

// splits reports whether a batch that fails is split.
func (f *FailurePolicy) splits() bool { return f.DeadLetter != nil || f.Then == ThenSkip }

// call gives messages to the handler as one batch.
func (h batchWork) call(w *handling, messages []Message) error {
	if w.policy.splits() {
		messages = slices.Clone(messages) // the handler may reorder them
	}
	return enterBatch(w.ctx, h.handle, &Batch{Topic: w.at.Topic, Partition: w.at.Partition, Messages: messages})
}

// narrow goes through a batch that has failed, so that only the records that
// fail are given up. It splits the batch around the record that the error names,
// or else in halves. That takes less than two calls per record, beside the
// retries of single records. It returns false if the partition's goroutine is to end.
func (h batchWork) narrow(w *handling, messages []Message, err error) bool {
	i := culprit(err, messages)
	if i < 0 {
		half := len(messages) / 2
		return h.try(w, messages[:half]) && h.try(w, messages[half:])
	}
	if !h.try(w, messages[:i]) {
		return false
	}
	one := messages[i : i+1]
	if !w.take(one) {
		return !w.isStopped()
	}
	if !w.settle(err, one, func() error { return h.call(w, one) }) {
		return false
	}
	w.progress.Advance(one[0].Offset + 1)
	return h.try(w, messages[i+1:])
}

// try calls the handler with a part of a failed batch, and narrows it if it fails.
func (h batchWork) try(w *handling, messages []Message) bool {
	if len(messages) == 0 {
		return true
	}
	if !w.take(messages) {
		return !w.isStopped()
	}
	w.progress.Retry()
	if err := h.call(w, messages); err != nil {
		return w.ctx.Err() == nil && (w.repositioned(err) || h.narrow(w, messages, err))
	}
	w.progress.Advance(messages[len(messages)-1].Offset + 1)
	return true
}

// take marks messages as in flight, after any pause. It returns false if the
// partition was stopped or repositioned.
func (w *handling) take(messages []Message) bool {
	w.progress.BeginBatch(messages[0].Offset, messages[len(messages)-1].Offset)
	return !w.stopping.Load() && (!w.told.Load() || w.goOn(w.reading, messages[0].Offset))
}

func (w *handling) isStopped() bool { return w.stopping.Load() || w.reading.Err() != nil }
