// Package metrics exports the metrics of package saramawrap to Prometheus:
//
//	m := metrics.New(metrics.Config{Group: "billing"})
//	prometheus.MustRegister(m)
//	options.Metrics = m
//
// The metrics cover assignors, policies, signals, rebalances and callbacks.
// They have the same names as those of package consumer; see
// docs/reference/metrics.md. Package plugin/metrics has the metrics of plugins.
package metrics

import (
	"context"
	"fmt"
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
	"github.com/assignkit/assignkit/consumer/internal/saramahost/record"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/edit"
)

// Config sets the group and client labels of all metrics.
type Config struct {
	// Group is the group's ID, and is required.
	Group string
	// Client distinguishes members of the same group within one process. Use a
	// stable value, because each new value creates new series.
	Client string
}

// A Collector holds the metrics of one group or attachment, or of several that
// are open one after another. It implements [prometheus.Collector], and is safe
// for concurrent use.
type Collector struct {
	slot
	member *member
}

type slot = record.Slot

// New returns a collector. Set it as saramawrap.Options.Metrics, and register it
// with Prometheus. Registering fails if cfg.Group is empty.
func New(cfg Config) *Collector {
	labels := groupmetrics.NewLabels(cfg.Group, cfg.Client)
	m := &member{Set: groupmetrics.New(labels, rejoin.Causes), group: cfg.Group}
	return &Collector{slot: record.NewSlot(m), member: m}
}

// Describe implements [prometheus.Collector].
func (c *Collector) Describe(out chan<- *prometheus.Desc) {
	if c.member.group == "" {
		out <- prometheus.NewInvalidDesc(groupmetrics.ErrNoGroup)
		return
	}
	c.member.Describe(out)
}

// Collect implements [prometheus.Collector]. It does not contact the brokers.
func (c *Collector) Collect(out chan<- prometheus.Metric) {
	m := c.member
	m.mu.Lock()
	var policy *edit.Status
	var failing []string
	if m.isOpenLocked() {
		policy = m.hosts.Policy()
		failing = m.hosts.Collector().Failing()
	} else { // nothing else would end an alert for the last assignment
		m.Assigned(nil)
		m.Replaced(false)
	}
	m.mu.Unlock()

	m.CollectPolicy(out, policy)
	m.CollectFailing(out, failing)
	m.Collect(out)
}

// A member implements [record.Recorder].
type member struct {
	*groupmetrics.Set
	group string

	mu    sync.Mutex
	open  context.Context // of the group that it serves; nil before the first
	hosts *host.Member
}

func (m *member) isOpenLocked() bool { return m.open != nil && m.open.Err() == nil }

func (m *member) Serve(ctx context.Context, group string, hosts *host.Member) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case group != m.group:
		return fmt.Errorf("the group %q does not match metrics.Config.Group %q", group, m.group)
	case m.isOpenLocked(): // a follower would reset its leader's gauges
		return fmt.Errorf("Options.Metrics is already used by another open member of group %q; "+
			"call metrics.New for each member, with a different metrics.Config.Client", group)
	}
	m.open, m.hosts = ctx, hosts
	return nil
}
