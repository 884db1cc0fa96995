package plugin

import "time"

// The minimum and maximum restart delays. A restart is delayed only after two
// or more consecutive failures.
const (
	backoffFirst = 100 * time.Millisecond
	backoffMost  = 30 * time.Second
)

// backoff decides when a failed plugin may restart. The caller supplies the
// time.
//
// The first failure after a response causes no delay, so a killed plugin can
// serve the next call. After further failures, the delay doubles up to
// backoffMost.
type backoff struct {
	failures int
	until    time.Time
}

// failed notes that the plugin crashed, hung or did not start.
func (b *backoff) failed(now time.Time) {
	b.failures++
	b.until = now.Add(pause(b.failures))
}

// answered resets the backoff after a response.
func (b *backoff) answered() { *b = backoff{} }

// left returns the remaining restart delay.
func (b *backoff) left(now time.Time) time.Duration { return max(0, b.until.Sub(now)) }

func pause(failures int) time.Duration {
	if failures < 2 {
		return 0
	}
	p := backoffFirst
	for range failures - 2 {
		p *= 2
		if p >= backoffMost {
			return backoffMost
		}
	}
	return p
}
