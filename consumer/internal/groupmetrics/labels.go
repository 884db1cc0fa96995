// Package groupmetrics has the Prometheus metrics that the consumer and
// saramawrap share: those of policies, rebalances and callbacks.
package groupmetrics

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

// prefix begins the names of all metrics.
const prefix = "assignkit_consumer_"

// Other stands for any label value that is not known.
const Other = "other"

// Labels are those of all of a member's metrics. Its methods create metrics.
type Labels prometheus.Labels

// NewLabels returns the labels of a member.
func NewLabels(group, client string) Labels {
	return Labels{"group": Text(group), "client": Text(client)}
}

// Text converts a name to a label value, which must be valid UTF-8. Names that
// Kafka allows for topics are unchanged.
func Text(name string) string { return strings.ToValidUTF8(name, "\uFFFD") }

// OneOf returns the value if it is known, and otherwise [Other].
func OneOf(value string, known []string) string {
	if slices.Contains(known, value) {
		return value
	}
	return Other
}

// OneIf returns the value of a gauge that is true or false.
func OneIf(is bool) float64 {
	if is {
		return 1
	}
	return 0
}

func (l Labels) opts(name, help string) prometheus.Opts {
	return prometheus.Opts{Name: prefix + name, Help: help, ConstLabels: prometheus.Labels(l)}
}

// Desc describes a metric that is read at each scrape.
func (l Labels) Desc(name, help string, by ...string) *prometheus.Desc {
	return prometheus.NewDesc(prefix+name, help, by, prometheus.Labels(l))
}

// Counter returns a counter.
func (l Labels) Counter(name, help string) prometheus.Counter {
	return prometheus.NewCounter(prometheus.CounterOpts(l.opts(name, help)))
}

// CounterVec returns counters with a series for each value, so that the first
// event shows as an increase.
func (l Labels) CounterVec(name, help, label string, values []string) *prometheus.CounterVec {
	vec := prometheus.NewCounterVec(prometheus.CounterOpts(l.opts(name, help)), []string{label})
	for _, v := range values {
		vec.WithLabelValues(v)
	}
	return vec
}

// histogramOpts has buckets for durations from that of an empty callback to that
// of a stalled rebalance.
func (l Labels) histogramOpts(name, help string) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{
		Name: prefix + name, Help: help, ConstLabels: prometheus.Labels(l),
		Buckets: []float64{0.001, 0.01, 0.03, 0.1, 0.3, 1, 3, 10, 30, 60, 300},
	}
}
