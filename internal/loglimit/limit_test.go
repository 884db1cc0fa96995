package loglimit

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestLimitCountsWhatItOmits(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var l Limit
		for i := range 25 {
			if attrs, ok := l.Allow(); ok != (i < 10) || attrs != nil {
				t.Errorf("message %d: got %v and %v, want only the first ten, without attributes", i, attrs, ok)
			}
		}
		time.Sleep(time.Minute)
		if attrs, ok := l.Allow(); !ok || !slices.Equal(attrs, []any{"omitted", 15}) {
			t.Errorf("after a minute: got %v and %v, want it logged with 15 omitted", attrs, ok)
		}
	})
}
