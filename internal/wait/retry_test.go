package wait

import (
	"testing"
	"time"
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
