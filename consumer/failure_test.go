package consumer_test

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
)

func TestWrappedPermanentErrorKeepsItsCause(t *testing.T) {
	err := fmt.Errorf("decoding: %w", consumer.Permanent(io.EOF))

	got, ok := errors.AsType[*consumer.PermanentError](err)

	if !ok || !errors.Is(got, io.EOF) {
		t.Errorf("AsType(%q) = %v, %t, want a PermanentError that wraps EOF", err, got, ok)
	}
}

func TestWrappedNotBeforeErrorKeepsItsTime(t *testing.T) {
	at := time.Unix(1_800_000_000, 0)
	err := fmt.Errorf("rate limit: %w", consumer.NotBefore(at))

	got, ok := errors.AsType[*consumer.NotBeforeError](err)

	if !ok || !got.Time.Equal(at) {
		t.Errorf("AsType(%q) = %v, %t, want a NotBeforeError with the time %v", err, got, ok, at)
	}
}
