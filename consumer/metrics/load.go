package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
)

// loadGauges exist only for a member that measures its load.
type loadGauges struct{ utilisation, slowdown, needed, share, tooHot *prometheus.Desc }

func newLoadGauges(labels groupmetrics.Labels) loadGauges {
	desc := labels.Desc
	return loadGauges{
		utilisation: desc("utilisation", "Work that arrives, as a share of what the member can do."),
		slowdown:    desc("slowdown", "How many times slower the member's handler is than it was."),
		needed: desc("members_needed",
			"Members that the group needs for a utilisation of 0.8, and to catch up. Only one member exports it."),
		share: desc("partition_share", "Work that arrives for the partition, as a share of what the member can do.",
			"topic", "partition"),
		tooHot: desc("partition_too_hot", "1 if the partition has more work than one member can do for it, else 0.",
			"topic", "partition"),
	}
}

func (g *loadGauges) describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{g.utilisation, g.slowdown, g.needed, g.share, g.tooHot} {
		out <- d
	}
}

func (g *loadGauges) collect(out chan<- prometheus.Metric, s *consumer.LoadStats) {
	if s == nil {
		return
	}
	gauge := func(d *prometheus.Desc, value float64, by ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, by...)
	}
	if !slices.ContainsFunc(s.Partitions, isUnknown) {
		gauge(g.utilisation, s.Utilisation)
	}
	gauge(g.slowdown, s.Slowdown)
	if s.MembersNeeded > 0 {
		gauge(g.needed, s.MembersNeeded)
	}
	for _, p := range s.Partitions {
		topic := groupmetrics.Text(p.Partition.Topic)
		partition := strconv.Itoa(int(p.Partition.Partition))
		if !isUnknown(p) {
			gauge(g.share, p.Share, topic, partition)
		}
		gauge(g.tooHot, groupmetrics.OneIf(p.TooHot), topic, partition)
	}
}

// isUnknown reports whether a partition's share of 0 only means that none of its
// records was timed.
func isUnknown(p consumer.PartitionLoad) bool { return p.Unmeasured && p.Cost == 0 }
