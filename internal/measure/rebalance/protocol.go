package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// protocolGapsName names the benchmark of the KIP-848 consumer group protocol.
const protocolGapsName = "consumer-protocol-gaps"

const (
	brokerInterval = 5 * time.Second // the default of group.consumer.heartbeat.interval.ms

	// In one cycle, one member leaves and another joins.
	gapCycles, javaGapCycles = 10, 4
	gapCycleTakes            = 18 * time.Second
	formingTakes             = 15 * time.Second
)

// protocolScenarios describes two scenarios: first a member leaves, then
// another joins. Their play fields are nil, because one long-lived group
// alternates between the two.
var protocolScenarios = []scenario{
	protocolScenario("consumer-leave", "one of three members leaves"),
	protocolScenario("consumer-join", "a third member joins"),
}

func protocolScenario(name, title string) scenario {
	return scenario{name: name, title: title + " (KIP-848)"}
}

func protocolSettings(s settings) settings {
	s.consumerProtocol = true
	s.Heartbeat = 0
	s.Members = 3
	return s
}

// protocolClients returns the selected clients that support KIP-848.
func (m *runner) protocolClients() (inProcess, java []client) {
	for _, c := range m.clients {
		switch c.name {
		case ours, franzName:
			c.name, _, _ = strings.Cut(c.name, "/") // drop the assignor's name, as the broker assigns
			inProcess = append(inProcess, c)
		case javaPrefix + "consumer":
			java = append(java, c)
		}
	}
	return inProcess, java
}

func (m *runner) planProtocol() (legs []leg) {
	o := m.options
	inProcess, java := m.protocolClients()
	if len(inProcess)+len(java) == 0 || o.brokers == "3" {
		return nil
	}
	if o.wants(protocolGapsName) {
		// The Java clients run last, because starting a JVM would delay the
		// other clients' groups.
		cycles, javaCycles := o.repeats(gapCycles), o.repeats(javaGapCycles)
		takes := func(list []client, cycles int) time.Duration {
			return time.Duration(min(len(list), 1)) * (formingTakes + time.Duration(cycles)*gapCycleTakes)
		}
		legs = append(legs, leg{
			name: protocolGapsName, brokers: 1, java: len(java) > 0,
			takes: takes(inProcess, cycles) + takes(java, javaCycles),
			run: func(ctx context.Context, c *kafkatest.Cluster) error {
				m.protocolGaps(ctx, c.Addrs(), inProcess, cycles)
				m.protocolGaps(ctx, c.Addrs(), java, javaCycles)
				return ctx.Err()
			},
		})
	}
	return legs
}

// An experiment is one of several groups that run side by side.
type experiment struct {
	client   *client
	settings settings

	stage *stage
	total Run // combined results of the group's whole run
	err   error
}

// runExperiments runs all experiments concurrently. It computes their results only after
// the last experiment ends, because computing would take CPU time from running
// experiments.
func runExperiments(ctx context.Context, brokers []string, experiments []experiment, play func(i int, g *stage) error) {
	var playing sync.WaitGroup
	for i := range experiments {
		t := &experiments[i]
		playing.Go(func() {
			t.stage, t.err = openStage(ctx, brokers, t.client, commitAuto, t.settings)
			if t.err != nil {
				return
			}
			t.err = t.stage.create(nil)
			if t.err == nil {
				t.err = play(i, t.stage)
			}
		})
	}
	playing.Wait()
	for i := range experiments {
		t := &experiments[i]
		if t.stage == nil {
			continue
		}
		playing.Go(func() {
			defer t.stage.close()
			if t.err == nil {
				t.total, t.err = t.stage.finish()
			}
		})
	}
	playing.Wait()
}

// form starts the members, spread over a heartbeat interval, and waits until the
// group has settled.
func (s *stage) form() error {
	pause := s.settings.heartbeat() / time.Duration(s.settings.Members)
	for i := range s.settings.Members {
		if err := errors.Join(s.start(fmt.Sprint("m", i)), s.sleep(pause)); err != nil {
			return err
		}
	}
	return s.settle()
}

// cycle repeatedly stops the oldest member and starts a new member. It measures
// each leave and each join separately.
func (s *stage) cycle(cycles int) error {
	for i := range 2 * cycles {
		move := func() error { return s.stop(s.members[0].name) }
		if i%2 == 1 {
			move = func() error { return s.start(fmt.Sprint("new", i)) }
		}
		if err := s.phase(i); err != nil {
			return err
		}
		if err := s.watch(move); err != nil {
			return err
		}
	}
	return nil
}

// protocolGaps measures delivery gaps under KIP-848. Each leave or join counts
// as one run in the report.
func (m *runner) protocolGaps(ctx context.Context, brokers []string, list []client, cycles int) {
	s := protocolSettings(m.options.settings)
	s.Quiet = time.Second
	experiments := make([]experiment, len(list))
	for i := range list {
		experiments[i] = experiment{client: &list[i], settings: s}
	}
	runExperiments(ctx, brokers, experiments, func(_ int, g *stage) error {
		if err := g.form(); err != nil {
			return err
		}
		return g.cycle(cycles)
	})
	for i := range experiments {
		m.report.Rows = append(m.report.Rows, experiments[i].rows()...)
	}
}

// rows returns two report rows: one for members leaving and one for members
// joining. Both rows show the repeated and lost records of the whole experiment.
func (t *experiment) rows() []Row {
	rows := make([]Row, len(protocolScenarios))
	for i := range rows {
		rows[i] = Row{Scenario: protocolScenarios[i].name, Brokers: 1, Client: t.client.name, Commits: commitAuto}
		if t.err != nil {
			rows[i].Problem = t.err.Error()
		}
	}
	if t.err != nil {
		return rows
	}
	deliveries, control := t.stage.journal.read()
	inside, outside := byPartition(deliveries, t.settings.Partitions), byPartition(control, t.settings.Partitions)
	for i, w := range t.stage.windows {
		var r Run
		if i < len(rows) {
			r.Repeated = t.total.Repeated
			r.Lost = t.total.Lost
			r.Uncommitted = t.total.Uncommitted
		}
		r.add(w, inside, outside, roles{})
		row := &rows[i%len(rows)]
		row.Runs = append(row.Runs, r)
	}
	return rows
}

// onlyProtocol reports whether all results come from the KIP-848 benchmarks.
func (r *Report) onlyProtocol() bool {
	return len(r.Rows) > 0 && !slices.ContainsFunc(r.Rows, func(row Row) bool {
		return !slices.ContainsFunc(protocolScenarios, func(sc scenario) bool { return sc.name == row.Scenario })
	})
}
