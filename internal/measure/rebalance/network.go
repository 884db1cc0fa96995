package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// The network scenario measures a restart and a join over a [link].
const (
	networkName    = "network"
	networkBrokers = 3
	networkRuns    = 3
	networkTakes   = 11 * time.Second // one run, on average
)

var (
	networkClients = []string{ours, franzName, "sarama/sticky"}
	roundTrips     = []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 80 * time.Millisecond}
)

// networkScenario returns the [Row.Scenario] for a round trip time.
func networkScenario(roundTrip time.Duration) string { return networkName + "-" + roundTrip.String() }

// planNetwork plans the network scenario, if the flags select it.
func (m *runner) planNetwork() []leg {
	list := slices.DeleteFunc(slices.Clone(m.clients), func(c client) bool {
		return !slices.Contains(networkClients, c.name)
	})
	if len(list) == 0 || !m.options.wants(networkName) || m.options.brokers == "1" {
		return nil
	}
	total := len(list) * (1 + len(roundTrips)*m.options.repeats(networkRuns))
	return []leg{{
		name: networkName, brokers: networkBrokers, sasl: true, takes: startTakes + time.Duration(total)*networkTakes,
		run: func(ctx context.Context, c *kafkatest.Cluster) error { return m.network(ctx, c, list) },
	}}
}

// network warms up the brokers. Then clients and round trip times take turns.
func (m *runner) network(ctx context.Context, cluster *kafkatest.Cluster, list []client) error {
	for _, c := range list {
		if _, err := m.runOverLink(ctx, cluster, &c, 0, 0); err != nil {
			return fmt.Errorf("warming up the brokers with %s: %w", c.name, err)
		}
		for _, roundTrip := range roundTrips {
			m.report.Rows = append(m.report.Rows, Row{
				Scenario: networkScenario(roundTrip), Brokers: networkBrokers, Client: c.name, Commits: commitAuto,
			})
		}
	}
	for run := range m.options.repeats(networkRuns) {
		for _, roundTrip := range roundTrips {
			for _, c := range list {
				row := m.report.find(networkScenario(roundTrip), networkBrokers, c.name)
				do := func() (Run, error) { return m.runOverLink(ctx, cluster, &c, roundTrip, run) }
				if err := m.once(ctx, row, run, do); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// runOverLink restarts a lone member, and then lets a second member join.
func (m *runner) runOverLink(
	ctx context.Context, cluster *kafkatest.Cluster, c *client, roundTrip time.Duration, run int,
) (Run, error) {
	l, err := newLink(cluster, roundTrip)
	if err != nil {
		return Run{}, err
	}
	defer l.proxy.Disconnect()
	var restart time.Duration
	sc := scenario{play: func(g *stage, run int) (err error) {
		restart, err = g.restartOver(l)
		if err != nil {
			return err
		}
		if err := g.ready(run); err != nil {
			return err
		}
		return g.watch(func() error { return g.start("b") })
	}}
	s := m.options.settings
	s.Quiet = time.Second
	r, err := sc.runOnce(ctx, cluster.Addrs(), c, nil, s, run)
	if err != nil {
		return Run{}, err
	}
	if len(r.Moved) == 0 {
		return Run{}, errors.New("no partition moved in the join")
	}
	r.Restart = ms(restart)
	return r, nil
}

// restartOver starts a lone member of a group with committed offsets, and
// returns the time to its first record. It and all later members use the link.
func (s *stage) restartOver(l *link) (time.Duration, error) {
	committed, err := s.commitAndLeave()
	if err != nil {
		return 0, err
	}
	s.link = l
	before := s.journal.delivered()
	started := time.Now()
	if err := s.start("a"); err != nil {
		return 0, err
	}
	if err := s.until("the restarted member reads", func() bool { return s.journal.reads("a") }); err != nil {
		return 0, err
	}
	first := s.journal.deliveredSince(before)[0]
	if want := committed[first.partition]; first.offset != want {
		return 0, fmt.Errorf("partition %d resumed at offset %d, want %d", first.partition, first.offset, want)
	}
	return first.at.Sub(started), nil
}

// commitAndLeave runs a member that reads every partition and leaves. It
// returns the committed offsets once each partition has a later record.
func (s *stage) commitAndLeave() ([]int64, error) {
	const name = "predecessor"
	if err := s.start(name); err != nil {
		return nil, err
	}
	if err := s.settle(); err != nil {
		return nil, err
	}
	if err := s.stop(name); err != nil {
		return nil, err
	}
	committed, err := s.committed()
	if err != nil {
		return nil, err
	}
	if p := slices.Index(committed, 0); p >= 0 {
		return nil, fmt.Errorf("partition %d has no committed offset before the restart", p)
	}
	return committed, s.until("new records exist", func() bool { return s.producer.fewest() > slices.Max(committed) })
}

// networkTable returns a row for each measure and round trip time, and a column
// for each client that ran.
func (r *Report) networkTable() table {
	result := table{
		title: title("a restart and a join with delay, TLS and SCRAM", networkBrokers),
		head:  []string{"measure", "round trip"},
	}

	var restarts, pauses [][]string
	for i, roundTrip := range roundTrips {
		label := fmt.Sprintf("%d ms", roundTrip.Milliseconds())
		restart := []string{"restart to first record", label}
		pause := []string{"pause of a moved partition", label}
		for _, name := range networkClients {
			row := r.find(networkScenario(roundTrip), networkBrokers, name)
			if row.Client == "" {
				continue
			}

			if i == 0 {
				result.head = append(result.head, name)
			}
			if row.Problem != "" {
				result.problems = append(result.problems, name+" at "+label+" failed: "+row.Problem)
			}
			restart = append(restart, medianTime(row.each(func(r *Run) float64 { return r.Restart })))
			pause = append(pause, medianTime(row.each(func(r *Run) float64 { return stats.Median(r.Moved) })))
		}
		restarts = append(restarts, restart)
		pauses = append(pauses, pause)
	}

	// If no client added a column, the rows have only labels and are left out.
	if len(result.head) > 2 {
		result.rows = slices.Concat(restarts, pauses)
	}
	return result
}

func medianTime(list []float64) string {
	if len(list) == 0 {
		return none
	}
	return fmt.Sprintf("%.0f ms", stats.Median(list))
}
