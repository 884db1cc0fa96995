package consumer_test

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

func TestWrappedFailuresCanBeInspected(t *testing.T) {
	err := fmt.Errorf("decoding: %w", consumer.Permanent(io.EOF))
	if p, ok := errors.AsType[*consumer.PermanentError](err); !ok || !errors.Is(p, io.EOF) {
		t.Errorf("%v has no PermanentError with its cause", err)
	}
	at := time.Unix(1_800_000_000, 0)
	err = fmt.Errorf("rate limit: %w", consumer.NotBefore(at))
	if n, ok := errors.AsType[*consumer.NotBeforeError](err); !ok || !n.Time.Equal(at) {
		t.Errorf("%v has no NotBeforeError with its time", err)
	}
}
