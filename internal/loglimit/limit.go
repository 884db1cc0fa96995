// Package loglimit keeps a repeated message from flooding the log.
package loglimit

import (
	"log/slog"
	"sync"
	"time"
)

const (
	burst  = 10
	period = time.Minute
)

// A Limit lets a repeated message be logged ten times a minute. The zero
// value is ready to use. It is safe for concurrent use.
type Limit struct {
	mu              sync.Mutex
	since           time.Time
	logged, omitted int
}

// Warn logs a warning, unless the rate limit has been reached.
func (l *Limit) Warn(log *slog.Logger, message string, args ...any) {
	if omitted, ok := l.Allow(); ok {
		log.Warn(message, append(args, omitted...)...)
	}
}

// Allow reports whether to log the message now. If messages were suppressed
// since the last logged message, attrs holds their count.
func (l *Limit) Allow() (attrs []any, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now := time.Now(); now.Sub(l.since) >= period {
		l.since, l.logged = now, 0
	}

	if l.logged == burst {
		l.omitted++
		return nil, false
	}
	l.logged++
	if l.omitted > 0 {
		attrs, l.omitted = []any{"omitted", l.omitted}, 0
	}
	return attrs, true
}

// ByKey has a [Limit] for each key, such as a message. The zero value is ready
// to use. It is safe for concurrent use.
type ByKey struct{ limits sync.Map }

// Allow is [Limit.Allow] for the key's limit.
func (k *ByKey) Allow(key string) (attrs []any, ok bool) {
	limit, _ := k.limits.LoadOrStore(key, &Limit{})
	return limit.(*Limit).Allow()
}
