package metrics_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/metrics"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
)

func TestMain(m *testing.M) { embeddedtest.Main(m) }

// A member is a consumer with its own Prometheus registry, as if it ran in a
// separate process.
type member struct {
	*consumer.Consumer
	*membertest.Member
	metrics *metrics.Collector
	reg     *prometheus.Registry
}

var config = membertest.Config

// start runs a member until the test ends. A nil handler accepts everything.
func start(t *testing.T, client string, cfg consumer.Config, h consumer.Handler) *member {
	t.Helper()
	m := &member{Member: membertest.New(t, client), reg: prometheus.NewPedanticRegistry()}
	m.metrics = metrics.New(metrics.Config{Group: cfg.Group, Client: client})
	cfg.Observer = m.metrics
	m.Consumer = m.NewConsumer(cfg)
	if err := m.metrics.Watch(m.Consumer); err != nil {
		t.Fatal(err)
	}
	if err := m.reg.Register(m.metrics); err != nil {
		t.Fatal(err)
	}
	m.Go(func(ctx context.Context) error { return m.Run(ctx, m.Recording(h)) })
	t.Cleanup(func() { m.Finish(m.Cancel) })
	return m
}

// series returns a metric's values, keyed by all labels except "group" and
// "client".
func (m *member) series(name string) map[string]float64 { return series(m.T, m.reg, name) }

func series(t *testing.T, from prometheus.Gatherer, name string) map[string]float64 {
	t.Helper()
	families, err := from.Gather()
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]float64{}
	for _, f := range families {
		if f.GetName() != "assignkit_consumer_"+name {
			continue
		}
		for _, s := range f.GetMetric() {
			// A series has only one of these three values, and the other two
			// are 0.
			value := s.GetGauge().GetValue() + s.GetCounter().GetValue() + float64(s.GetHistogram().GetSampleCount())
			values[labels(s.GetLabel())] = value
		}
	}
	return values
}

// named is the name and value of a Prometheus label.
type named interface {
	GetName() string
	GetValue() string
}

// labels formats a series' labels, except "group" and "client".
func labels[L named](list []L) string {
	var by []string
	for _, l := range list {
		if l.GetName() != "group" && l.GetName() != "client" {
			by = append(by, l.GetName()+"="+l.GetValue())
		}
	}
	return strings.Join(by, " ")
}

// partitions returns the partitions that appear in any metric.
func (m *member) partitions() []string {
	m.T.Helper()
	families, err := m.reg.Gather()
	if err != nil {
		m.T.Fatal(err)
	}
	var list []string
	for _, f := range families {
		for _, s := range f.GetMetric() {
			by := map[string]string{}
			for _, l := range s.GetLabel() {
				by[l.GetName()] = l.GetValue()
			}
			if p, ok := by["partition"]; ok {
				list = append(list, by["topic"]+"-"+p)
			}
		}
	}
	slices.Sort(list)
	return slices.Compact(list)
}

// owned returns the member's partitions as "topic-partition" strings.
func (m *member) owned() []string { return strings.Fields(membertest.Names(m.Owned())) }

func TestConsumerProtocol(t *testing.T) {
	embeddedtest.Rerun(t, TestLagFalls, TestSeriesOfReleasedPartitionsDisappear, TestPositionBehindAHandOver,
		TestPositionInARevocation, TestUncommitted, TestFailures, TestWatch)
}
