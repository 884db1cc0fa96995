package main

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// again is the suffix of a replacement member's name.
const again = "-again"

// drainPatience bounds how long a member may take to hand over its partitions before it restarts.
const drainPatience = 30 * time.Second

// rest returns a restarting member's downtime, which is a second by default.
func (s settings) rest() time.Duration { return s.heartbeat() / 3 }

// rolling performs a rolling restart of a small group.
func rolling(g *stage, run int) error {
	return g.restartAll([]string{"a", "b", "c", "d", "e"}, run, g.restart)
}

// A deploy configures a rolling restart of a large group.
type deploy struct {
	static bool // members keep their instance ids
	surge  bool // the replacement starts first; cannot be combined with static
}

func (d deploy) play(g *stage, run int) error {
	g.static = d.static
	names := make([]string, g.settings.Members)
	for i := range names {
		names[i] = fmt.Sprintf("m%d", i+1)
	}
	if d.surge {
		return g.restartAll(names, run, g.replace)
	}
	return g.restartAll(names, run, g.restart)
}

// restartAll starts the members and restarts each in turn. The group settles
// between restarts.
func (s *stage) restartAll(names []string, run int, restart func(name string) error) error {
	if err := s.start(names...); err != nil {
		return err
	}
	if err := s.ready(run); err != nil {
		return err
	}
	for _, name := range names {
		if err := s.watch(func() error { return restart(name) }); err != nil {
			return fmt.Errorf("restarting %s: %w", name, err)
		}
	}
	return nil
}

// restart stops a member and starts it again after a pause.
func (s *stage) restart(name string) error {
	if s.static {
		if err := s.drain(name); err != nil {
			return err
		}
	}
	if err := s.stop(name); err != nil {
		return err
	}
	if err := s.sleep(s.settings.rest()); err != nil {
		return err
	}
	return s.start(name + again)
}

// replace starts a replacement, and later stops the old member.
func (s *stage) replace(name string) error {
	next := name + again
	if err := s.start(next); err != nil {
		return err
	}
	if err := s.until(next+" reads", func() bool { return s.journal.reads(next) }); err != nil {
		return err
	}
	if err := s.sleep(s.settings.rest()); err != nil {
		return err
	}
	return s.stop(name)
}

// drain hands over a member's partitions, if its client supports draining.
// Without draining, nobody reads a static member's partitions during its
// restart.
func (s *stage) drain(name string) error {
	a, err := s.member(name)
	if err != nil || a.drain == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, drainPatience)
	defer cancel()
	if err := a.drain(ctx); err != nil {
		return fmt.Errorf("member %s, draining: %w", name, err)
	}
	return nil
}

// instance returns a member's instance id, or "" if members are not static.
func (s *stage) instance(name string) string {
	if !s.static {
		return ""
	}
	return strings.TrimSuffix(name, again)
}
