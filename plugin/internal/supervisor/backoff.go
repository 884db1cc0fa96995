package supervisor

import (
	"time"

	"github.com/assignkit/assignkit/internal/delay"
)

// The minimum and maximum restart delays. A restart is delayed only after two
// or more consecutive failures.
const (
	minBackoff = 100 * time.Millisecond
	maxBackoff = 30 * time.Second
)

// backoff decides when a failed plugin may restart. The caller supplies the
// time.
//
// The first failure after a response causes no delay, so a killed plugin can
// serve the next call. After further failures, the delay doubles up to
// maxBackoff.
type backoff struct {
	failures int
	until    time.Time
}

// failed notes that the plugin crashed, hung or did not start.
func (b *backoff) failed(now time.Time) {
	b.failures++
	b.until = now.Add(backoffDelay(b.failures))
}

// answered resets the backoff after a response.
func (b *backoff) answered() { *b = backoff{} }

// left returns the remaining restart delay.
func (b *backoff) left(now time.Time) time.Duration { return max(0, b.until.Sub(now)) }

// backoffDelay returns the restart delay after consecutive failures.
func backoffDelay(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	return delay.Doubled(minBackoff, maxBackoff, failures-2)
}
