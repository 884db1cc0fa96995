package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/kafkatest"
)

// A leg is a part of a measurement: one scenario, on some number of brokers.
type leg struct {
	name    string
	brokers int
	takes   time.Duration // estimated duration on an idle machine
	java    bool          // Java's client takes part
	sasl    bool          // members connect through a [link]
	run     func(ctx context.Context, cluster *kafkatest.Cluster) error
}

func (l *leg) String() string { return l.name + " on " + brokersText(l.brokers) }

// Estimated durations, and default numbers of runs.
const (
	startTakes     = 15 * time.Second // starting three brokers
	fillTakes      = 10 * time.Second // filling the topic of a throughput workload
	failoverTakes  = 28 * time.Second // one failover run
	failoverRuns   = 2                // runs with assignkit
	failoverOthers = 1
	loadRounds     = 5
)

// tooLong lists the scenarios that -quick skips.
var tooLong = []string{
	"rolling", failoverName, "crash", "crash-500ms", "crash-sentinel", "crash-sentinel-500ms",
	"crowd", "warm-2s", "warm-30s", "signal", "workers", "workers-zipf", protocolGapsName, networkName,
}

// repeats returns the usual number of runs, unless -n or -quick overrides it.
func (o *options) repeats(usual int) int {
	switch {
	case o.times > 0:
		return o.times
	case o.quick:
		return 1
	}
	return usual
}

// wants reports whether the flags select a scenario.
func (o *options) wants(name string) bool {
	if o.quick && o.scenario.String() == "" && slices.Contains(tooLong, name) {
		return false
	}
	return o.scenario.MatchString(name)
}

// on reports whether a client runs on this many brokers. By default, clients
// other than assignkit run on one broker only.
func (o *options) on(brokers int, client string) bool {
	switch o.brokers {
	case "both":
		return true
	case "":
		return brokers == 1 || client == ours && !o.quick
	}
	return o.brokers == strconv.Itoa(brokers)
}

// plan returns the parts of the benchmark that the flags select, in order.
func (m *runner) plan() ([]leg, error) {
	o := m.options
	legs, err := m.planShapes()
	if err != nil {
		return nil, err
	}
	for _, brokers := range []int{1, 3} {
		for i := range scenarios {
			if l := m.planScenario(&scenarios[i], brokers); l != nil && o.wants(l.name) {
				legs = append(legs, *l)
			}
		}
	}
	legs = append(legs, m.planProtocol()...)
	if o.wants(failoverName) && o.brokers != "1" {
		legs = append(legs, m.planFailover())
	}
	legs = append(legs, m.planNetwork()...)
	if len(legs) == 0 {
		return nil, fmt.Errorf("-scenario %s: no such scenario for these clients and brokers; there are %s", o.scenario, scenarioNames())
	}
	return legs, nil
}

// planShapes plans the workloads that measure one reader: CPU time on one
// broker, and memory on three. Memory is measured only if -scenario selects it.
func (m *runner) planShapes() (legs []leg, err error) {
	o := m.options
	for _, kind := range []struct {
		name            string
		brokers, rounds int
		wanted          bool
	}{
		{throughputName, 1, o.repeats(loadRounds), o.brokers != "3"},
		{memoryName, memoryBrokers, o.repeats(1), o.brokers != "1" && o.scenario.String() != ""},
	} {
		list := slices.DeleteFunc(o.wantedShapes(), func(s shape) bool { return s.memory != (kind.name == memoryName) })
		if len(list) == 0 || !kind.wanted {
			continue
		}
		takes := startTakes
		for _, s := range list {
			wanted := len(o.wantedReaders(&s))
			if wanted == 0 {
				return nil, fmt.Errorf("-reader %s: no such reader in %s; there are %s",
					o.reader, s.name, strings.Join(s.readers(), ", "))
			}
			turns := time.Duration(kind.rounds*wanted) * s.round / time.Duration(len(s.readers()))
			takes += fillTakes + turns.Round(time.Second)
		}
		run := func(ctx context.Context, c *kafkatest.Cluster) error {
			return m.throughput(ctx, c.Addrs(), list, kind.rounds)
		}
		legs = append(legs, leg{name: kind.name, brokers: kind.brokers, takes: takes, run: run})
	}
	return legs, nil
}

// planScenario plans one scenario on the given number of brokers. It returns
// nil if none of the selected clients takes part.
func (m *runner) planScenario(sc *scenario, brokers int) *leg {
	if sc.application && brokers > 1 && m.options.brokers == "" {
		return nil
	}
	list := slices.DeleteFunc(slices.Clone(m.clients), func(c client) bool { return !sc.fits(c.name) || !m.options.on(brokers, c.name) })
	if len(list) == 0 {
		return nil
	}
	l := &leg{name: sc.name, brokers: brokers, java: sc.beside || usesJava(list)}
	for _, c := range list {
		e := sc.effortFor(c.name)
		l.takes += time.Duration(m.options.repeats(e.runs)) * e.takes
	}
	l.run = func(ctx context.Context, cluster *kafkatest.Cluster) error { return m.scenario(ctx, cluster, sc, list) }
	return l
}

func (m *runner) planFailover() leg {
	l := leg{name: failoverName, brokers: failoverBrokers, takes: startTakes, java: usesJava(m.clients), run: m.failovers}
	for _, c := range m.clients {
		l.takes += time.Duration(m.commitModes(&c)*m.failoverRepeats(&c)) * failoverTakes
	}
	return l
}

// commitModes returns how many of a client's commit modes are tested in the
// failover scenario.
func (m *runner) commitModes(c *client) int {
	if m.options.quick {
		return 1
	}
	return len(c.commits)
}

func (m *runner) failoverRepeats(c *client) int {
	if c.name == ours {
		return m.options.repeats(failoverRuns)
	}
	return m.options.repeats(failoverOthers)
}

func usesJava(list []client) bool {
	return slices.ContainsFunc(list, func(c client) bool { return strings.HasPrefix(c.name, javaPrefix) })
}

// scenarioNames lists all scenarios, for messages.
func scenarioNames() string {
	names := []string{throughputName, failoverName}
	for _, sc := range scenarios {
		names = append(names, sc.name)
	}
	for _, s := range shapes[1:] {
		names = append(names, s.name)
	}
	return strings.Join(append(names, protocolGapsName, networkName), ", ")
}

// announce prints the planned parts of the benchmark and their estimated
// durations.
func (m *runner) announce(legs []leg) {
	if m.options.quick {
		m.logf("-quick leaves out %s unless -scenario is given, three brokers unless -brokers is, "+
			"other clients unless -client is, and most runs, "+
			"members and partitions; its figures say little", strings.Join(tooLong, ", "))
		return
	}
	var total time.Duration
	for i := range legs {
		l := &legs[i]
		total += l.takes
		m.logf("to do: %v, about %v", l, l.takes)
	}
	m.logf("in all about %v", total.Round(time.Minute))
}
