package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/plugin"
)

// prefix begins the names of all metrics.
const prefix = "assignkit_plugin_"

// A Collector is a [prometheus.Collector] for the plugins of a catalog. Create
// one with [New]. It is safe for concurrent use.
type Collector struct {
	catalog *plugin.Catalog

	info, running, starts, answers, failures, lastFailure, backoff, assign *prometheus.Desc
}

// New returns a collector for catalog. If a process has several catalogs,
// register each collector through [prometheus.WrapRegistererWith] with a
// distinguishing label.
func New(catalog *plugin.Catalog) *Collector {
	desc := func(name, help string, by ...string) *prometheus.Desc {
		return prometheus.NewDesc(prefix+name, help, append([]string{"plugin"}, by...), nil)
	}
	return &Collector{
		catalog: catalog,
		info:    desc("info", "Always 1, labelled with the version of the latest plugin process.", "version"),
		running: desc("running", "1 if the plugin process is running, otherwise 0."),
		starts:  desc("starts_total", "Plugin processes that became ready."),
		answers: desc("answers_total", "Calls that got a response from the plugin, including error responses."),
		failures: desc("failures_total", "Plugin crashes, timeouts, invalid responses and failed starts, by cause.",
			"cause"),
		lastFailure: desc("last_failure_timestamp_seconds", "Time of the plugin's last failure."),
		backoff:     desc("backoff_seconds", "Time until the plugin may be restarted after failures, or 0."),
		assign: desc("assign_duration_seconds",
			"Duration of Assign calls, successful or not, including plugin starts."),
	}
}

// Describe implements [prometheus.Collector].
func (m *Collector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{m.info, m.running, m.starts, m.answers, m.failures, m.lastFailure, m.backoff, m.assign} {
		out <- d
	}
}

// Collect implements [prometheus.Collector]. It does not call or wait for any
// plugin.
func (m *Collector) Collect(out chan<- prometheus.Metric) {
	now := time.Now()
	for _, s := range m.catalog.Stats() {
		m.show(out, &s, now)
	}
}

// show collects one plugin's metrics.
func (m *Collector) show(out chan<- prometheus.Metric, s *plugin.Stats, now time.Time) {
	gauge := func(d *prometheus.Desc, value float64, by ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, append([]string{s.Plugin}, by...)...)
	}
	counter := func(d *prometheus.Desc, value int64, by ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), append([]string{s.Plugin}, by...)...)
	}
	if s.Version != "" {
		gauge(m.info, 1, s.Version)
	}
	running := 0.0
	if s.Running {
		running = 1
	}
	gauge(m.running, running)
	counter(m.starts, s.Starts)
	counter(m.answers, s.Answers)
	for _, f := range []struct {
		cause string
		n     int64
	}{
		{"refused", s.Causes.Refused}, {"start", s.Causes.Start}, {"crash", s.Causes.Crash}, {"unresponsive", s.Causes.Unresponsive},
		{"answer", s.Causes.Answer}, {"other", s.Causes.Other},
	} {
		counter(m.failures, f.n, f.cause) // export zeros too, so the first failure shows as an increase
	}
	if !s.LastFailureTime.IsZero() {
		gauge(m.lastFailure, float64(s.LastFailureTime.UnixMilli())/1000)
	}
	gauge(m.backoff, max(0, s.Retry.Sub(now)).Seconds())
	out <- prometheus.MustNewConstSummary(m.assign, uint64(s.Assigns), s.AssignTime.Seconds(), nil, s.Plugin)
}

var _ prometheus.Collector = (*Collector)(nil)
