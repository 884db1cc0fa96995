package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"
)

// A scenario describes the changes that a group goes through in one run.
type scenario struct {
	name, title string
	play        func(g *stage, run int) error

	// These fields set the number of runs for assignkit and for the other
	// clients. If the others field is zero, only assignkit runs.
	ours, others effort
	without      string // the name of a client that skips this scenario
	deploy       bool   // use options.deploys as the settings
	beside       bool   // whether the group mixes two client libraries
	crash        *crash // set if the scenario kills a member
	apart        string // heading of the column for Run.Apart

	// application limits the scenario to assignkit and franz-go. Such a
	// scenario runs on one broker unless -brokers is given.
	application bool
	pool        bool                    // whether the results include worker pool figures
	adapt       func(settings) settings // adjusts the settings for this scenario; may be nil
}

// An effort is a scenario's default number of runs, and one run's estimated
// time.
type effort struct {
	runs  int
	takes time.Duration
}

// scenarios lists the scenarios that run on any number of brokers.
var scenarios = slices.Concat([]scenario{
	{
		name: "join", title: "a third member joins", play: join,
		ours: effort{10, 13 * time.Second}, others: effort{3, 17 * time.Second},
	},
	{
		name: "leave", title: "one of three members leaves", play: leave,
		ours: effort{10, 13 * time.Second}, others: effort{2, 16 * time.Second},
	},
	{
		name: "slow", title: "a third member joins, one of the others takes its time to revoke", play: slow,
		ours: effort{5, 18 * time.Second}, others: effort{2, 22 * time.Second},
		apart: "from the slow one",
	},
	{
		name: "rolling", title: "five members leave and come back, one after the other", play: rolling,
		ours: effort{1, 50 * time.Second}, others: effort{1, 60 * time.Second},
	},
	{
		name: "beside", title: "a member joins one of its kind, which leads, and two of Java's", play: beside,
		ours:   effort{6, 20 * time.Second},
		beside: true, apart: "from Java",
	},
	{
		name: "deploy", title: "all members are restarted, one after the other", play: deploy{}.play,
		ours: effort{1, 80 * time.Second}, others: effort{1, 120 * time.Second}, without: "sarama/sticky",
		deploy: true,
	},
	{
		name: "deploy-static", title: "all members are restarted, one after the other, with instance ids", play: deploy{static: true}.play,
		ours: effort{1, 80 * time.Second}, others: effort{1, 70 * time.Second}, without: "sarama/sticky",
		deploy: true,
	},
	{
		name: "deploy-surge", title: "all members are replaced, each when its successor reads", play: deploy{surge: true}.play,
		ours: effort{1, 80 * time.Second}, others: effort{1, 120 * time.Second}, without: "sarama/sticky",
		deploy: true,
	},
	crashScenario(crash{set: "nothing"}, 1, 66*time.Second),
	crashScenario(crash{set: "fast heartbeats", suffix: "-500ms", heartbeat: fast}, 1, 66*time.Second),
	crashScenario(crash{set: "sentinel", suffix: "-sentinel", guards: guards{Sentinel: true}}, 5, 16*time.Second),
	crashScenario(crash{
		set: "sentinel, fast heartbeats", suffix: "-sentinel-500ms", guards: guards{Sentinel: true}, heartbeat: fast,
	}, 5, 12*time.Second),
	crashScenario(crash{set: "sentinel and nudge", suffix: "-nudge", guards: guards{Sentinel: true, Nudge: true}},
		5, 14*time.Second),
}, applicationScenarios)

// fits reports whether the client takes part in the scenario.
func (sc *scenario) fits(client string) bool {
	if sc.application {
		return client == ours || client == franzName
	}
	return client != sc.without && (client == ours || sc.others.runs > 0)
}

func (sc *scenario) effortFor(client string) effort {
	if client == ours {
		return sc.ours
	}
	return sc.others
}

func join(g *stage, run int) error {
	if err := g.start("a", "b"); err != nil {
		return err
	}
	if err := g.ready(run); err != nil {
		return err
	}
	return g.watch(func() error { return g.start("c") })
}

func leave(g *stage, run int) error {
	if err := g.start("a", "b", "c"); err != nil {
		return err
	}
	if err := g.ready(run); err != nil {
		return err
	}
	return g.watch(func() error { return g.stop("c") })
}

func slow(g *stage, run int) error {
	g.roles.apart = []string{"b"}
	if err := g.start("a"); err != nil {
		return err
	}
	if err := g.launch(g.client, &member{name: "b", commits: g.commits, revokes: g.settings.Slow}); err != nil {
		return err
	}
	if err := g.ready(run); err != nil {
		return err
	}
	return g.watch(func() error { return g.start("c") })
}

// beside adds a member to a group that mixes two client libraries. The
// assignkit member joins first, so it is the leader. The other library commits
// on revoke, so no record should repeat.
func beside(g *stage, run int) error {
	if err := g.start("a"); err != nil {
		return err
	}
	if err := g.settle(); err != nil {
		return err
	}
	g.roles.apart = []string{"b", "c"}
	for _, name := range g.roles.apart {
		if err := g.launch(g.other, &member{name: name, commits: commitAsync}); err != nil {
			return err
		}
	}
	if err := g.ready(run); err != nil {
		return err
	}
	if err := g.watch(func() error { return g.start("d") }); err != nil {
		return err
	}
	if leader := g.journal.leader(); leader != "a" {
		return fmt.Errorf("the group was not led by its first member, which is ours, but by %q", leader)
	}
	return nil
}

// ready waits until the group is stable, then sleeps for part of a heartbeat
// interval.
func (s *stage) ready(run int) error {
	if err := s.settle(); err != nil {
		return fmt.Errorf("before anything has happened: %w", err)
	}
	return s.phase(run)
}

// runOnce runs a scenario once. The second client may be nil, unless the
// scenario mixes two libraries in one group.
func (sc *scenario) runOnce(ctx context.Context, brokers []string, c, other *client, s settings, run int) (Run, error) {
	if sc.beside && other == nil {
		return Run{}, errors.New("there is no client to play beside this one")
	}
	g, err := openStage(ctx, brokers, c, commitAuto, s)
	if err != nil {
		return Run{}, err
	}
	defer g.close()
	g.other = other
	if err := g.create(nil); err != nil {
		return Run{}, err
	}
	if err := sc.play(g, run); err != nil {
		return Run{}, err
	}
	return g.finish()
}
