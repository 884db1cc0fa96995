package metrics

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/internal/groupmetrics"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// Config sets the group and client labels of all metrics.
type Config struct {
	// Group is the consumer's group ID, and is required. For a reader without a
	// group, use any name that identifies the reader.
	Group string
	// Client distinguishes consumers of the same group within one process. Use
	// a stable value, because each new value creates new series. It may be
	// empty if the process has only one consumer in the group.
	Client string
}

// Watched is the source of a collector's gauges: a [*consumer.Consumer], a
// [*consumer.Reader] or a saramagroup.Group.
type Watched interface{ Stats() consumer.Stats }

// A Collector holds the metrics of one consumer or reader, or of several that
// run one after another. It implements [prometheus.Collector] and
// [consumer.Observer]. Create one with [New]. It is safe for concurrent use.
type Collector struct {
	cfg    Config
	events events
	gauges gauges
	load   loadGauges

	mu       sync.Mutex
	watched  Watched // nil before Watch
	progress map[strategy.TopicPartition]progress
}

// New returns a collector. Set it as the consumer's Observer, pass the consumer
// to [Collector.Watch], and register the collector with Prometheus.
//
// Registering fails if cfg.Group is empty. It fails with a
// [prometheus.AlreadyRegisteredError] if a collector with the same group and
// client is already registered.
func New(cfg Config) *Collector {
	cfg.Group = groupmetrics.Text(cfg.Group)
	labels := groupmetrics.NewLabels(cfg.Group, cfg.Client)
	return &Collector{cfg: cfg, events: newEvents(labels), gauges: newGauges(labels), load: newLoadGauges(labels)}
}

// Watch sets the consumer or reader whose state the collector exports. It
// returns an error if the previously watched consumer or reader is still
// running, or if c's group differs from [Config.Group]. A reader without a
// group matches any collector.
func (m *Collector) Watch(c Watched) error {
	if c == nil {
		return errors.New("metrics: Watch called with a nil consumer")
	}
	_, reads := c.(*consumer.Reader)
	if group := groupmetrics.Text(c.Stats().Group); group != m.cfg.Group && (group != "" || !reads) {
		return fmt.Errorf("metrics: the consumer's group %q does not match Config.Group %q", group, m.cfg.Group)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if before := m.watched; before != nil && before != c && runs(before) {
		return fmt.Errorf("metrics: already watching a running consumer of group %q; "+
			"give each consumer its own Collector and Config.Client", m.cfg.Group)
	}
	if m.watched != c {
		m.watched, m.progress = c, nil
	}
	return nil
}

func runs(c Watched) bool {
	state := c.Stats().State
	return state != membership.Down.String() && state != membership.Ended.String()
}

// Describe implements [prometheus.Collector].
func (m *Collector) Describe(out chan<- *prometheus.Desc) {
	if m.cfg.Group == "" {
		out <- prometheus.NewInvalidDesc(groupmetrics.ErrNoGroup)
		return
	}
	m.events.describe(out)
	m.gauges.describe(out)
	m.load.describe(out)
}

// Collect implements [prometheus.Collector]. It does not contact the brokers or
// wait for the consumer.
func (m *Collector) Collect(out chan<- prometheus.Metric) {
	m.events.collect(out)
	m.mu.Lock()
	c := m.watched
	m.mu.Unlock()
	if c != nil {
		var stats consumer.Stats
		if err := guard.Call(func() error { stats = c.Stats(); return nil }); err != nil {
			// The scrape's response has the error, and a panic's value may be anything.
			slog.Error("reading Stats for metrics failed", "group", m.cfg.Group, "error", err)
			err = fmt.Errorf("metrics: reading Stats failed: %w", readiness.Redact(err))
			out <- prometheus.NewInvalidMetric(m.gauges.state, err)
			return
		}
		states := memberStates
		if _, reads := c.(*consumer.Reader); reads {
			states = readerStates
		}
		m.show(out, &stats, states, time.Now())
	}
}

// show collects the gauges for s. The states parameter lists the possible
// values of the state label.
func (m *Collector) show(out chan<- prometheus.Metric, s *consumer.Stats, states []string, now time.Time) {
	s = withUnread(*s)
	m.mu.Lock()
	m.progress = follow(m.progress, s, now)
	moved := m.progress // the map is never modified, so it is safe to read after Unlock
	m.mu.Unlock()
	m.gauges.collect(out, s, states, moved, now)
	m.events.group.CollectPolicy(out, (*edit.Status)(s.Policy))
	m.events.group.CollectFailing(out, s.FailingSignals)
	m.load.collect(out, s.Load)
}

// Observe implements [consumer.Observer]. It updates the metrics for e.
func (m *Collector) Observe(e consumer.Event) { m.events.count(e) }

var (
	_ prometheus.Collector = (*Collector)(nil)
	_ consumer.Observer    = (*Collector)(nil)
)
