package fetch

import (
	"math"
	"time"
)

// throttle pauses fetching, as the broker asks (KIP-219).
func (b *broker) throttle(d time.Duration) {
	until := time.Now().Add(d)
	// The broker may throttle several concurrent requests. Where their throttle
	// times overlap, report the overlap only once.
	if extra := min(d, until.Sub(b.mutedUntil)); extra > 0 {
		b.mutedUntil = until
		b.fetcher.report(Throttled{Broker: b.node, Addr: b.addr(), For: extra})
	}
}

// A quotaLimit lowers the MaxBytes of a [requestLoop]'s fetches until the
// responses fit the client's quota. A broker withholds a response that would
// exceed the quota. A response of the maximum size needs nearly the whole
// quota, so the client's other traffic could block that response forever.
type quotaLimit struct {
	limit     int64 // the cap on MaxBytes; 0 means no cap
	last      int64 // size of the last response with records
	throttled bool  // the previous response was throttled
}

// observe adjusts the limit after a response with size bytes of records. asked
// is the request's MaxBytes. Throttled, empty responses in a row halve the
// limit. Each response with records doubles it again, as the quota may have
// room by then.
func (q *quotaLimit) observe(asked int32, size int64, throttled bool) {
	switch {
	case size > 0:
		q.last = size
		q.throttled = false
		q.limit = min(2*q.limit, math.MaxInt32)
	case !throttled:
	case !q.throttled: // keep the limit at first, because one throttle delay is usually enough
		q.throttled = true
	case q.last > 0:
		// MaxBytes may be far above the responses' size, and halving it would
		// then change nothing.
		q.limit = max(1, min(int64(asked), q.last)/2)
	default:
		q.limit = max(1, int64(asked)/2)
	}
}

func (q *quotaLimit) apply(maxBytes int32) int32 {
	if q.limit == 0 {
		return maxBytes
	}
	return min(maxBytes, int32(q.limit))
}
