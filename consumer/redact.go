package consumer

import (
	"errors"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
)

// A redactedError wraps an error, and has the text of another.
type redactedError struct{ shown, err error }

func (e redactedError) Error() string { return e.shown.Error() }
func (e redactedError) Unwrap() error { return e.err }

// redacted returns the failure for Ready, with the kind of the handler's error
// in place of its text.
func (e *HandlerError) redacted() error {
	shown := *e
	shown.Err = readiness.Redact(e.Err)
	return redactedError{&shown, e}
}

// runErrors lists the errors with a constant text that end Run.
var runErrors = []error{
	ErrFenced, ErrGroupUnauthorized, ErrNoCommonAssignor, ErrSession, ErrGroupFull, ErrClusterChanged,
	ErrIncomplete, ErrUnclean,
}

// redactResult returns Run's error for Ready. Any callback or assignor may have
// added to its text, so only the parts that are known to be safe are shown.
func redactResult(err error) error {
	if err == nil {
		return nil
	}

	var shown []error
	if failure, ok := errors.AsType[*HandlerError](err); ok {
		shown = append(shown, failure.redacted())
	}
	shown = appendAs[*StuckError](shown, err)
	shown = appendAs[*ReadError](shown, err)
	shown = appendAs[*RangeError](shown, err)
	shown = appendAs[*callbacks.CommitError](shown, err)
	for _, known := range runErrors {
		if errors.Is(err, known) {
			shown = append(shown, known)
		}
	}

	if len(shown) == 0 {
		return readiness.Redact(err)
	}
	return redactedError{errors.Join(shown...), err}
}

// appendAs appends the first error of type E that err wraps, if there is one.
func appendAs[E error](list []error, err error) []error {
	if found, ok := errors.AsType[E](err); ok {
		return append(list, found)
	}
	return list
}
