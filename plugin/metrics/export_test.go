package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/plugin"
)

// Shown is a collector with fixed statistics and a fixed time.
type Shown struct {
	Stats []plugin.Stats
	Now   time.Time
}

func (s Shown) Describe(out chan<- *prometheus.Desc) { New(nil).Describe(out) }

func (s Shown) Collect(out chan<- prometheus.Metric) {
	m := New(nil)
	for i := range s.Stats {
		m.show(out, &s.Stats[i], s.Now)
	}
}
