package signals

import (
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// Lag returns the distance from a read position to the log end offset. It
// returns 0 if the position is beyond the end, as after a truncation.
func Lag(end, next int64) float64 { return float64(max(0, end-next)) }

// Rates derives produce rates from log end offsets.
type Rates struct {
	span   time.Duration
	topics map[string][]ends
}

// ends holds two samples of a log end offset, taken at least Rates.span apart.
// old is known only if recent is.
type ends struct{ old, recent end }

type end struct {
	offset int64
	at     Time
	known  bool
}

// NewRates returns an empty Rates. The span parameter is the minimum period
// over which a rate is measured, because shorter periods are too noisy.
func NewRates(span time.Duration) *Rates { return &Rates{span: span, topics: map[string][]ends{}} }

// Narrow sets the partitions to those of the given topics. Partitions that stay
// keep their samples.
func (r *Rates) Narrow(topics []strategy.Topic) {
	was := r.topics
	r.topics = make(map[string][]ends, len(topics))
	for i := range topics {
		r.topics[topics[i].Name] = resized(was[topics[i].Name], int(topics[i].Partitions))
	}
}

// Add records a log end offset, and returns the records per second since the
// latest sample that is old enough. It returns false if there is no such
// sample, or if the log has shrunk, as when a topic is recreated. It ignores
// partitions that were not passed to [Rates.Narrow].
func (r *Rates) Add(now Time, p strategy.TopicPartition, offset int64) (rate float64, ok bool) {
	list := r.topics[p.Topic]
	if p.Partition < 0 || int(p.Partition) >= len(list) {
		return 0, false
	}

	e := &list[p.Partition]
	this := end{offset, now, true}
	if !e.recent.known || offset < e.recent.offset {
		*e = ends{recent: this}
		return 0, false
	}

	// Rebalances measure at any time. A sample that follows the last one closely
	// is not kept, so that the period never gets shorter than the span.
	if now-e.recent.at >= r.span {
		e.old, e.recent = e.recent, this
	}
	if !e.old.known || now <= e.old.at { // a span of 0 must not divide by zero
		return 0, false
	}
	return float64(offset-e.old.offset) / (now - e.old.at).Seconds(), true
}
