package metrics_test

import (
	"runtime"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
)

type failingSource struct{ fail func() }

func (s *failingSource) Stats() consumer.Stats {
	s.fail()
	return consumer.Stats{Group: "g"}
}

func TestFailingStatsFailTheScrape(t *testing.T) {
	for _, fail := range []func(){func() { panic("no") }, runtime.Goexit} {
		source := &failingSource{func() {}}
		m, registry := metrics.New(metrics.Config{Group: "g"}), prometheus.NewRegistry()
		if err := m.Watch(source); err != nil {
			t.Fatal(err)
		}
		registry.MustRegister(m)
		source.fail = fail
		if _, err := registry.Gather(); err == nil {
			t.Error("the scrape succeeded")
		}
	}
}
