package wait

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

func TestBackoffDoublesWithJitter(t *testing.T) {
	for n, want := range map[int][2]time.Duration{1: {100, 120}, 2: {160, 200}, 3: {320, 400}, 9000: {800, 1000}} {
		seen := map[time.Duration]bool{}
		for range 200 {
			d := Backoff(100, 1000, n)
			seen[d] = true
			if d < want[0] || d > want[1] {
				t.Fatalf("retry %d waits %v, want %v", n, d, want)
			}
		}
		if len(seen) == 1 {
			t.Errorf("retry %d has no jitter", n)
		}
	}
}

func TestLogLimitCountsWhatItOmits(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		var l LogLimit
		for i := range 25 {
			if attrs, ok := l.Allow(); ok != (i < 10) || attrs != nil {
				t.Errorf("message %d: got %v and %v", i, attrs, ok)
			}
		}
		time.Sleep(time.Minute)
		if attrs, ok := l.Allow(); !ok || !slices.Equal(attrs, []any{"omitted", 15}) {
			t.Errorf("after a minute: got %v and %v", attrs, ok)
		}
	})
}
