package readiness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// maxKinds limits the kinds that are named for one error.
const maxKinds = 3

// Redact wraps an error of application code, and replaces its text with its
// kind. The text may quote a record, and probes show problems to anyone. The
// caller must see to it that the log has the original.
func Redact(err error) error {
	kinds := appendKinds(nil, err)
	if len(kinds) == 0 {
		kinds = []string{"error"}
	}
	return shortError{strings.Join(kinds[:min(len(kinds), maxKinds)], ", ") + " (see the log)", err}
}

// constants lists errors whose text never varies.
var constants = []error{
	context.Canceled, context.DeadlineExceeded,
	callbacks.ErrMisconfigured, callbacks.ErrNotOwned, callbacks.ErrTimeout,
}

// appendKinds adds the kinds of the innermost errors that have one.
func appendKinds(kinds []string, err error) []string {
	var inner []error
	switch e := err.(type) { //nolint:errorlint // it walks the tree itself
	case *strategy.PanicError: // a panic counts for more than its value
	case interface{ Unwrap() []error }:
		inner = e.Unwrap()
	default:
		inner = []error{errors.Unwrap(err)}
	}

	var found []string
	for _, cause := range inner {
		if cause != nil {
			found = appendKinds(found, cause)
		}
	}
	if len(found) == 0 {
		found = []string{kindOf(err)}
	}

	for _, kind := range found {
		if kind != "" && !slices.Contains(kinds, kind) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// kindOf returns an error's constant text, or else its type. It returns "" for
// the types of packages errors and fmt, which say nothing.
func kindOf(err error) string {
	switch err.(type) { //nolint:errorlint // appendKinds unwraps
	case *strategy.PanicError:
		return "panic"
	case sarama.KError, syscall.Errno:
		return err.Error()
	}
	if slices.Contains(constants, err) {
		return err.Error()
	}

	name := fmt.Sprintf("%T", err)
	if strings.HasPrefix(name, "*errors.") || strings.HasPrefix(name, "*fmt.") {
		return ""
	}
	return name
}
