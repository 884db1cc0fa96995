package metrics

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// gauges are read from the consumer on every scrape, so they cannot drift.
type gauges struct {
	assigned, state                                                 *prometheus.Desc
	lag, position, uncommitted, lastProgress, lastFetched, buffered *prometheus.Desc
	oldestAge, trialFailed                                          *prometheus.Desc
}

func newGauges(labels groupmetrics.Labels) gauges {
	desc := labels.Desc
	return gauges{
		assigned: desc("assigned_partitions", "Partitions that the member owns, per subscribed topic.", "topic"),
		state:    desc("member_state", "1 for the member's current state, 0 for all other states.", "state"),
		lag: desc("lag_records", "Offsets between the position and the end of the partition, "+
			"as of the last fetch response.",
			"topic", "partition"),
		position: desc("position", "Offset after the last processed record.", "topic", "partition"),
		uncommitted: desc("uncommitted_records", "Offsets processed but not yet committed, "+
			"which a crash would repeat.", "topic", "partition"),
		lastProgress: desc("last_progress_timestamp_seconds",
			"Time of the last scrape at which the partition had advanced or had no lag.",
			"topic", "partition"),
		lastFetched: desc("last_fetch_timestamp_seconds",
			"Time of the last successful fetch response for the partition.", "topic", "partition"),
		buffered: desc("buffered_bytes", "Size of the partition's prefetched and in-flight records.", "topic",
			"partition"),
		oldestAge: desc("oldest_record_age_seconds",
			"Age of the partition's first waiting record, by its timestamp; 0 if none waits.", "topic", "partition"),
		trialFailed: desc("trial_failed", "1 from a failed trial of the member's revision until the member is proven."),
	}
}

func (g *gauges) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{g.assigned, g.state, g.lag, g.position, g.uncommitted, g.lastProgress, g.lastFetched, g.buffered} {
		out <- d
	}
	out <- g.oldestAge
	out <- g.trialFailed
}

func (g *gauges) collect(
	out chan<- prometheus.Metric, stats *consumer.Stats, states []string, moved map[strategy.TopicPartition]progress,
	now time.Time,
) {
	gauge := func(d *prometheus.Desc, value float64, by ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, by...)
	}

	assigned := perTopic(stats)
	for _, topic := range slices.Sorted(maps.Keys(assigned)) {
		gauge(g.assigned, float64(assigned[topic]), topic)
	}

	for _, state := range states {
		gauge(g.state, groupmetrics.OneIf(state == stats.State), state)
	}
	if stats.Revision != "" {
		gauge(g.trialFailed, groupmetrics.OneIf(stats.TrialFailed))
	}

	// An unknown value gets no series, as a zero would look like a measurement.
	for i := range stats.Partitions {
		part := &stats.Partitions[i]
		topic := groupmetrics.Text(part.Partition.Topic)
		partition := strconv.Itoa(int(part.Partition.Partition))

		if lag, known := part.Lag(); known {
			gauge(g.lag, float64(lag), topic, partition)
		}
		if age, known := oldestAge(part, now); known {
			gauge(g.oldestAge, age.Seconds(), topic, partition)
		}
		if part.Position >= 0 {
			gauge(g.position, float64(part.Position), topic, partition)
		}
		if part.Position >= 0 && part.Committed >= 0 {
			gauge(g.uncommitted, float64(max(0, part.Position-part.Committed)), topic, partition)
		}
		if m, known := moved[part.Partition]; known {
			gauge(g.lastProgress, timestamp(m.at), topic, partition)
		}
		if !part.Answered.IsZero() {
			gauge(g.lastFetched, timestamp(part.Answered), topic, partition)
		}
		gauge(g.buffered, float64(part.Buffered), topic, partition)
	}
}

// oldestAge is never negative, although a producer's clock may be ahead.
func oldestAge(p *consumer.PartitionStats, now time.Time) (age time.Duration, known bool) {
	if !p.Oldest.IsZero() {
		return max(0, now.Sub(p.Oldest)), true
	}
	lag, known := p.Lag()
	return 0, known && lag == 0
}

// withUnread returns s with the unread partitions among the others, so that they
// have series too. Their offsets are unknown.
func withUnread(s consumer.Stats) *consumer.Stats {
	s.Partitions = slices.Clip(s.Partitions)
	for _, p := range s.Unread {
		s.Partitions = append(s.Partitions, consumer.PartitionStats{Partition: p, Position: -1, Committed: -1, End: -1})
	}
	return &s
}

// The values of the state label.
var (
	memberStates = allStates()
	readerStates = []string{membership.Down.String(), consumer.StateReading, membership.Ended.String()}
)

func allStates() (list []string) {
	for state := membership.Down; state <= membership.Ended; state++ {
		list = append(list, state.String())
	}
	return list
}

// perTopic counts the owned partitions of each topic. It includes counts of
// zero, so that alerts can detect a topic that no member consumes.
func perTopic(s *consumer.Stats) map[string]int {
	assigned := map[string]int{}
	for _, topic := range s.Topics {
		assigned[groupmetrics.Text(topic)] = 0
	}
	for _, tp := range s.Owned {
		assigned[groupmetrics.Text(tp.Topic)] += len(tp.Partitions)
	}
	return assigned
}

func timestamp(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
