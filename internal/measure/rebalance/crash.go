package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// A crash configures a group in which one member is killed.
type crash struct {
	set       string // describes the non-default options in the results table
	suffix    string // appended to the scenario's name
	guards    guards
	heartbeat time.Duration // the heartbeat interval; 0 selects the default
}

const (
	crashName  = "crash"
	crashTitle = "one of three members is killed, by kill -9"
	fast       = 500 * time.Millisecond
)

// crashScenario builds a crash scenario. Clients other than assignkit run only
// the scenario with default options.
func crashScenario(c crash, runs int, takes time.Duration) scenario {
	sc := scenario{
		name: crashName + c.suffix, title: fmt.Sprintf("%s: %s", crashTitle, c.set),
		play: c.play, ours: effort{runs, takes}, crash: &c,
	}
	if c.suffix == "" {
		sc.others = effort{1, takes}
	}
	return sc
}

// adapt applies the scenario's heartbeat interval, unless s already sets an
// interval. It does not shorten the wait for a stable group, because a new
// topic on three brokers delivers nothing for about a second.
func (c *crash) adapt(s settings) settings {
	if c.heartbeat > 0 && s.Heartbeat == 0 {
		s.Heartbeat, s.Quiet = c.heartbeat, s.quiet()
	}
	return s
}

// play kills a different member in each run, so one run in three kills the
// leader.
func (c *crash) play(g *stage, run int) error {
	g.outside, g.guards = true, c.guards
	names := []string{"a", "b", "c"}
	if err := g.start(names...); err != nil {
		return err
	}
	if err := g.ready(run); err != nil {
		return err
	}
	return g.watch(func() error { return g.kill(names[run%len(names)]) })
}

// crashTable returns a table of all scenarios in which a member is killed.
func (r *Report) crashTable(brokers int) table {
	t := table{
		title: title(crashTitle, brokers),
		note: fmt.Sprintf("Members are processes of their own; another one is killed in each run. Its partitions \"move\". \"Fast heartbeats\" are each %v. Without a "+
			"sentinel a group waits for the session to end: 45 s as clients come, 10 s with Sarama's. Records since the last commit, 5 s at most with automatic ones, come twice.", fast),
		head: []string{"client", "runs", "set", "stay, ms", "move, ms", "control, ms", "stay - control, worst", "move - control, worst", "twice", "lost"},
	}
	for i := range scenarios {
		sc := &scenarios[i]
		if sc.crash == nil {
			continue
		}
		for j := range r.Rows {
			row := &r.Rows[j]
			if row.Scenario != sc.name || row.Brokers != brokers {
				continue
			}
			cells := append([]string{row.Client, strconv.Itoa(len(row.Runs)), sc.crash.set}, slices.Repeat([]string{none}, len(t.head)-3)...)
			if len(row.Runs) > 0 {
				copy(cells[3:], row.scenarioCells(false))
			}
			t.add(cells, row.Client+", "+sc.crash.set, row.Problem)
		}
	}
	return t
}
