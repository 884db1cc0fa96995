package metrics

import (
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/strategy"
)

// A progress is a partition's position and the time when it last advanced.
type progress struct {
	position int64
	at       time.Time
}

// follow records which partitions have advanced since the last scrape. A
// partition without lag counts as advancing, so that it does not look stalled
// when a record arrives after an idle period. Reading the clock for every
// record would be exact but too slow.
func follow(before map[strategy.TopicPartition]progress, s *consumer.Stats, now time.Time) map[strategy.TopicPartition]progress {
	after := make(map[strategy.TopicPartition]progress, len(s.Partitions))
	for i := range s.Partitions {
		p := &s.Partitions[i]
		lag, known := p.Lag()
		last, seen := before[p.Partition]
		if seen && last.position == p.Position && (!known || lag > 0) {
			after[p.Partition] = last
			continue
		}
		after[p.Partition] = progress{position: p.Position, at: now}
	}
	return after
}
