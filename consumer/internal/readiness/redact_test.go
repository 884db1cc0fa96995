package readiness

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"syscall"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/strategy"
)

// A listError cannot be compared with ==.
type listError []string

func (e listError) Error() string { return e[0] }

func TestRedactNamesOnlyTheKind(t *testing.T) {
	_, number := strconv.Atoi("secret")
	tests := map[string]struct {
		err  error
		want string
	}{
		"plain":          {err: errors.New("secret"), want: "error"},
		"wrapped type":   {err: fmt.Errorf("secret: %w", number), want: "*strconv.NumError"},
		"not comparable": {err: listError{"secret"}, want: "readiness.listError"},
		"panic":          {err: &strategy.PanicError{Value: number}, want: "panic"},
		"system call":    {err: &fs.PathError{Path: "secret", Err: syscall.ENOENT}, want: syscall.ENOENT.Error()},
		"joined": {
			err:  errors.Join(number, errors.New("secret"), context.Canceled, number, sarama.ErrRequestTimedOut),
			want: "*strconv.NumError, context canceled, " + sarama.ErrRequestTimedOut.Error(),
		},
	}

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			got := Redact(test.err)

			if want := test.want + " (see the log)"; got.Error() != want {
				t.Errorf("Redact() = %q, want %q", got, want)
			}
			if cause := errors.Unwrap(got); cause.Error() != test.err.Error() {
				t.Errorf("Redact() wraps %v, want %v", cause, test.err)
			}
		})
	}
}
