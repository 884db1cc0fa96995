package live

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// rateWindow is the default of the consumer's Signals.Interval.
	rateWindow = 30 * time.Second
	// RateWatch is how long a topic without recent timestamps is watched.
	RateWatch = 2 * time.Second
)

// Rates holds the signal [strategy.SignalRate].
type Rates struct {
	// PerSecond omits the partitions whose leader did not respond.
	PerSecond map[strategy.TopicPartition]float64
	// Rough is true if records with old timestamps arrived during [RateWatch].
	Rough bool
}

// MeasureRates measures new offsets per second as a new group leader does: it
// counts the records whose timestamps are within the last interval. A topic
// without any is idle, or its timestamps are unreliable. Its rates come from a
// second reading of its log end offsets.
func MeasureRates(ctx context.Context, client *connect.Client, topics []strategy.Topic) (Rates, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	requests := &session{ctx: ctx, client: client}

	var all []strategy.TopicPartition
	for _, t := range topics {
		for p := range t.Partitions {
			all = append(all, strategy.TopicPartition{Topic: t.Name, Partition: p})
		}
	}
	ends, err := requests.offsetsAt(all, sarama.OffsetNewest)
	if err != nil {
		return Rates{}, err
	}
	readAt := time.Now()

	// A lookup by time returns the first offset in the window, or -1 if no
	// record is that recent.
	known := slices.SortedFunc(maps.Keys(ends), strategy.TopicPartition.Compare)
	known = slices.DeleteFunc(known, func(p strategy.TopicPartition) bool { return ends[p] < 0 })
	firsts, err := requests.offsetsAt(known, readAt.Add(-rateWindow).UnixMilli())
	if err != nil {
		return Rates{}, err
	}

	rates := Rates{PerSecond: map[strategy.TopicPartition]float64{}}
	hasRecent := map[string]bool{}
	for p, first := range firsts {
		rates.PerSecond[p] = 0
		if first >= 0 && first < ends[p] {
			rates.PerSecond[p] = float64(ends[p]-first) / rateWindow.Seconds()
			hasRecent[p.Topic] = true
		}
	}

	// One recent record shows that a topic's timestamps are usable, so its
	// other partitions count as idle and need no second reading.
	watched := slices.DeleteFunc(known, func(p strategy.TopicPartition) bool { return hasRecent[p.Topic] })
	if len(watched) == 0 {
		return rates, nil
	}
	if err := requests.sleep(RateWatch); err != nil {
		return Rates{}, err
	}

	later, err := requests.offsetsAt(watched, sarama.OffsetNewest)
	if err != nil {
		return Rates{}, err
	}
	elapsed := time.Since(readAt)
	for p, end := range later {
		rates.PerSecond[p] = float64(max(0, end-ends[p])) / elapsed.Seconds()
		rates.Rough = rates.Rough || end > ends[p]
	}
	return rates, nil
}

// offsetsAt looks up one time in sorted partitions, and omits those that fail.
func (s *session) offsetsAt(list []strategy.TopicPartition, at int64) (map[strategy.TopicPartition]int64, error) {
	e := s.newEnds()
	if len(list) == 0 {
		return e.found, nil
	}
	meta, err := s.metadata(partitionlist.NamesOf(list))
	if err != nil {
		return nil, err
	}
	described := topicsByName(meta)
	e.times = map[strategy.TopicPartition]int64{}
	for _, p := range list {
		e.times[p] = at
	}
	e.ask(list, described)
	return e.found, s.ctx.Err()
}
