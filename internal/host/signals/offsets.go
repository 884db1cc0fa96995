package signals

import (
	"slices"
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
type ends struct{ old, recent end }

type end struct {
	offset int64
	at     Time
	known  bool
}

// NewRates returns an empty Rates. The span parameter is the minimum period
// over which a rate is measured, because shorter periods are too noisy.
func NewRates(span time.Duration) *Rates { return &Rates{span: span, topics: map[string][]ends{}} }

// Narrow forgets all partitions except those of the given topics.
func (r *Rates) Narrow(topics []strategy.Topic) {
	scope := Scope{Topics: topics}
	counts := scope.counts()
	for name, list := range r.topics {
		if n := int(counts[name]); n == 0 {
			delete(r.topics, name)
		} else if n < len(list) {
			r.topics[name] = slices.Clone(list[:n])
		}
	}

	for name, n := range counts {
		if list := r.topics[name]; int(n) > len(list) {
			r.topics[name] = append(slices.Clone(list), make([]ends, int(n)-len(list))...)
		}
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
	if e.recent.known && offset < e.recent.offset {
		*e = ends{recent: this}
		return 0, false
	}

	base := e.old
	if e.recent.known && now-e.recent.at >= r.span {
		base = e.recent
	}
	if !e.recent.known {
		e.recent = this
	} else if now-e.recent.at >= r.span {
		e.old, e.recent = e.recent, this
	}

	if !base.known || now <= base.at {
		return 0, false
	}
	return float64(offset-base.offset) / (now - base.at).Seconds(), true
}
