package supervisor

import (
	"testing"
	"time"
)

func TestBackoffDoublesUntilAResponse(t *testing.T) {
	now := time.Unix(1000, 0)

	// The first failure costs nothing. The delay then doubles from minBackoff
	// to maxBackoff.
	delays := []time.Duration{
		0, 100 * time.Millisecond, 200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond,
		1600 * time.Millisecond, 3200 * time.Millisecond, 6400 * time.Millisecond, 12800 * time.Millisecond,
		25600 * time.Millisecond, 30 * time.Second, 30 * time.Second,
	}
	var b backoff
	if left := b.left(now); left != 0 {
		t.Errorf("left before any failure = %s, want 0", left)
	}

	for i, want := range delays {
		b.failed(now)
		if left := b.left(now); left != want {
			t.Errorf("left after failure %d = %s, want %s", i+1, left, want)
		}
		if left := b.left(now.Add(want)); left != 0 {
			t.Errorf("left after failure %d and its delay = %s, want 0", i+1, left)
		}
	}

	// So many doublings must not overflow.
	if delay := backoffDelay(1 << 40); delay != maxBackoff {
		t.Errorf("backoffDelay(1 << 40) = %s, want %s", delay, maxBackoff)
	}

	b.answered()
	b.failed(now)
	if left := b.left(now); left != 0 {
		t.Errorf("left after a response and one failure = %s, want 0", left)
	}
}
