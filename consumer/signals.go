package consumer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/loadreport"
	"github.com/assignkit/assignkit/consumer/internal/meter"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Signals configures how the group's leader measures the values that assignors
// use. A consumer reports its failures as [SignalTrouble] and [SignalMissing].
type Signals = strategy.Signals

// A Signal is a value that the application measures.
type Signal = strategy.Signal

// These defaults apply if an assignor uses load signals. They are shorter than
// the usual defaults, because measured load shows whether a partition really
// needs to move.
const (
	loadInterval = time.Second
	loadMaxAge   = 10 * time.Second
	loadHoldDown = 3 * time.Second
)

// validateSignals fills in the defaults of c.Signals.
func (c *Config) validateSignals() error {
	s := &c.Signals
	if c.usesLoad && s.Interval == 0 {
		s.Interval = loadInterval
		s.MaxAge = cmp.Or(s.MaxAge, loadMaxAge)
	}
	if c.usesLoad {
		s.HoldDown = cmp.Or(s.HoldDown, loadHoldDown)
	}
	return signals.Complete(s, "consumer", c.RebalanceTimeout)
}

// LoadStats is a member's measured load. See [Config.MeasureLoad].
type LoadStats struct {
	// Utilisation is the incoming work as a fraction of the member's capacity.
	// Above 1, the member's lag grows.
	Utilisation float64
	// Slots is the measured number of handler calls that the member can serve
	// concurrently.
	Slots int
	// Slowdown is how many times slower than usual the member's handler is now.
	Slowdown float64
	// MembersNeeded is how many members the group needs for a utilisation of
	// 0.8, and to clear a lasting backlog. It does not fall while the group is
	// in trouble, nor below what the assignor's constraints need. One member
	// computes it, usually the owner of the first topic's partition 0. Other
	// members report 0.
	MembersNeeded float64
	// MembersNeededReason says why MembersNeeded is higher or lower than the work
	// alone would make it. It is usually empty, and its wording may change.
	MembersNeededReason string
	Partitions          []PartitionLoad // sorted
}

// PartitionLoad is the measured load of one partition.
type PartitionLoad struct {
	Partition strategy.TopicPartition
	Arrivals  float64 // records per second
	Cost      float64 // the handler's seconds per record, on this member
	Share     float64 // the incoming work as a fraction of the member's capacity
	// TooHot says that records arrive in the partition faster than one member
	// can process them. Only Workers or a better partitioning key can help.
	TooHot bool
	// Unmeasured says that many records could not be timed, because a Sarama
	// handler did not mark them. Cost and Share are then guesses, or 0.
	Unmeasured bool
}

// loadTrouble is the value of [SignalTrouble.Signal] when the member fails to
// share its load reports.
const loadTrouble = "load"

// measuresLoad reports whether the member is to measure its load.
func (c *Config) measuresLoad() bool { return c.MeasureLoad || c.usesLoad }

// checkSignals records whether any assignor uses a load signal, and refuses one
// that needs a signal without a source. It ignores an assignor's panic. The
// same panic occurs again when the member leads the group, and is reported
// then.
func (c *Config) checkSignals() (err error) {
	// A signal that the application measures itself needs no load meter.
	replaced := func(name string) bool {
		return slices.ContainsFunc(c.Signals.Measure, func(s Signal) bool { return s.Name == name })
	}

	for _, a := range c.Assignors {
		_ = enterCode(func() error {
			names := strategy.SignalsOf(a)
			for _, name := range names {
				c.usesLoad = c.usesLoad || workload.IsSignal(name) && !replaced(name)
			}
			if refusal := host.CheckSources(a, names, c.Signals.Measure); refusal != nil {
				err = fmt.Errorf("consumer: %w", refusal)
			}
			return nil
		})
	}
	return err
}

// A loadWiring holds the components that measure load. All are nil if the
// member does not measure load.
type loadWiring struct {
	meter    *meter.Meter
	store    *loadreport.Store
	reporter *loadreport.Reporter
}

// wireMeter creates the load meter and the store for load reports. Call it
// before creating the components that use them.
func (m *member) wireMeter() {
	if !m.cfg.measuresLoad() {
		return
	}

	opts := meter.Options{MaxSlots: m.cfg.Workers}
	properties := m.delivery.properties()
	switch {
	case properties.batches:
		opts.MaxBatch = m.cfg.Batch.records()
	case properties.polled:
		// One goroutine polls at a time.
		opts.MaxSlots = 1
		opts.MaxBatch = chunk
	}

	m.load.meter = meter.New(opts)
	m.load.store = loadreport.NewStore(m.clientConfig())
}

func (m *member) wireReporter() {
	if m.load.meter != nil {
		m.load.reporter = loadreport.New(loadreport.Options{
			Meter: m.load.meter, Store: m.load.store, Table: m.table, Topics: m.topics, Sarama: m.conf, Log: m.log,
			MemberID: func() string { return m.loop.Status().MemberID }, InstanceID: m.cfg.InstanceID,
			Members: m.groupMembers, Required: m.planner.Required,
			Trouble: func(err error) { m.observe(SignalTrouble{Signal: loadTrouble, Err: err}) },
		})
	}
}

func (m *member) groupMembers(ctx context.Context) (*groupclient.Description, error) {
	members, err := m.client.Members(ctx, m.cfg.brokerAssigns())
	if err != nil {
		return nil, fmt.Errorf("counting the members of group %s failed: %w", m.cfg.Group, err)
	}
	return members, nil
}

// stats returns the measured load, or nil if the member does not measure load.
func (l *loadWiring) stats() *LoadStats {
	if l.reporter == nil {
		return nil
	}

	status := l.reporter.Status()
	stats := &LoadStats{MembersNeeded: status.MembersNeeded, MembersNeededReason: status.Reason, Slowdown: 1}
	for i, result := range status.Results {
		member := result.Member()
		stats.Utilisation += member.Utilisation(result.Work())
		stats.Slots = int(result.Slots)
		stats.Slowdown = result.Slowdown
		stats.Partitions = append(stats.Partitions, PartitionLoad{
			Partition: status.Partitions[i], Arrivals: result.Arrivals, Cost: result.Cost * result.Slowness,
			Share: result.Work() / member.Speed, TooHot: result.TooHot, Unmeasured: result.Unmeasured,
		})
	}
	return stats
}
