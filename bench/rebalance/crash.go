package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"
)

// A crash is how a group is set up of which a member dies.
type crash struct {
	set       string // what is set that is not as it comes, for the table
	suffix    string // of the scenario's name
	guards    guards
	heartbeat time.Duration // 0: as it comes
}

const (
	crashName  = "crash"
	crashTitle = "one of three members is killed, by kill -9"
	fast       = 500 * time.Millisecond
)

// dies makes it a scenario. Others than ours play the one in which nothing is set.
func dies(c crash, runs int, takes time.Duration) scenario {
	sc := scenario{
		name: crashName + c.suffix, title: fmt.Sprintf("%s: %s", crashTitle, c.set),
		play: c.play, ours: effort{runs, takes}, crash: &c,
	}
	if c.suffix == "" {
		sc.others = effort{1, takes}
	}
	return sc
}

// adapt has its heartbeats, unless they are set for all scenarios. A group has to stay as it is for as long as with others all the same: three
// brokers hand out no records for a second when a topic is new, as its replicas find each other.
func (c *crash) adapt(s settings) settings {
	if c.heartbeat > 0 && s.Heartbeat == 0 {
		s.Heartbeat, s.Quiet = c.heartbeat, s.quiet()
	}
	return s
}

// play kills another member in each run, the one that leads in one of three.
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

// crashTable has the rows of all scenarios in which a member dies.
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
