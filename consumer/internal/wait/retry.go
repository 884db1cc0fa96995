package wait

import (
	"log/slog"
	"math/rand/v2"
	"sync"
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

const (
	logBurst  = 10
	logPeriod = time.Minute
)

// A LogLimit lets a repeated message be logged ten times a minute. The zero
// value is ready to use. It is safe for concurrent use.
type LogLimit struct {
	mu              sync.Mutex
	since           time.Time
	logged, omitted int
}

// Warn logs a warning, unless the rate limit has been reached.
func (l *LogLimit) Warn(log *slog.Logger, message string, args ...any) {
	if omitted, ok := l.Allow(); ok {
		log.Warn(message, append(args, omitted...)...)
	}
}

// Allow reports whether to log the message now. If messages were suppressed
// since the last logged message, attrs holds their count.
func (l *LogLimit) Allow() (attrs []any, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); now.Sub(l.since) >= logPeriod {
		l.since, l.logged = now, 0
	}

	if l.logged == logBurst {
		l.omitted++
		return nil, false
	}
	l.logged++
	if l.omitted > 0 {
		attrs, l.omitted = []any{"omitted", l.omitted}, 0
	}
	return attrs, true
}
