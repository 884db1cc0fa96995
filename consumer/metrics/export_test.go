package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/rejoin"
)

// Reasons lists the values of the "reason" label.
var Reasons = rejoin.Causes

// At is a collector with fixed statistics and a fixed time.
type At struct {
	*Collector
	Stats consumer.Stats
	Now   time.Time
}

// Collect exports the fixed statistics.
func (a *At) Collect(out chan<- prometheus.Metric) {
	a.events.collect(out)
	a.show(out, &a.Stats, memberStates, a.Now)
}
