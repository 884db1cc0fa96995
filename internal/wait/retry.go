package wait

import (
	"math/rand/v2"
	"time"

	"github.com/assignkit/assignkit/internal/delay"
)

// Backoff returns the delay before retry number n, counting from 1. The delay
// doubles with each retry, within the range [first, most]. Jitter of up to 20%
// keeps members from retrying at the same time. The jitter lengthens the first
// delay and shortens later delays.
func Backoff(first, most time.Duration, n int) time.Duration {
	d := delay.Doubled(first, max(first, most), n-1)
	if d == first {
		return d + rand.N(d/5+1)
	}
	return max(first, d-rand.N(d/5+1))
}
