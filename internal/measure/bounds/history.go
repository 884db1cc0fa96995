//go:build linux

package main

import (
	"context"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/format/trace"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// start is when each history begins.
var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// A step is a generation in which one member has left or joined.
type step struct {
	generation int32
	time       time.Time
	member     string
	joined     bool
	members    []strategy.Member // valid until the next step
}

func (s step) ids() []string {
	ids := make([]string, len(s.members))
	for i := range s.members {
		ids[i] = s.members[i].ID
	}
	return ids
}

// deploys returns the steps of rolling deploys that replace one member at a
// time.
func (f *fixture) deploys(count int) iter.Seq[step] {
	return func(yield func(step) bool) {
		s := step{time: start, members: slices.Clone(f.group.Members)}
		next := func(member string, joined bool) bool {
			s.generation++
			s.time = s.time.Add(20 * time.Second)
			s.member, s.joined = member, joined
			return yield(s)
		}

		for n := range count * len(s.members) {
			m := s.members[0]
			s.members = s.members[1:]
			if !next(m.ID, false) {
				return
			}

			m.ID = fmt.Sprintf("%s-%x", m.Labels["host"], n)
			s.members = append(s.members, m)
			if !next(m.ID, true) {
				return
			}
		}
	}
}

// traceLength is the number of generations in a trace. Each line has the whole
// group, so a whole deploy of a large group would exceed the limit of a file.
const traceLength = 40

// writeTrace writes the leader's lines for the start of a deploy.
func writeTrace(ctx context.Context, f *fixture, w io.Writer) error {
	lines := trace.NewWriter(w)
	var last strategy.Assignment
	for s := range f.deploys(1) {
		if s.generation > traceLength {
			break
		}

		g := &strategy.Group{Topics: f.group.Topics, Members: slices.Clone(s.members)}
		for i := range g.Members {
			g.Members[i].Owned, g.Members[i].Generation = last.Members[g.Members[i].ID], s.generation-1
		}
		var err error
		last, err = sticky.Assignor{}.Assign(ctx, g)
		if err != nil {
			return err
		}

		leader := g.Members[0].ID
		err = lines.Write(&trace.Rebalance{
			Time: s.time, Group: groupName, Generation: s.generation, Assignor: "sticky", Mode: "eager",
			Member: leader, Leader: true, LeaderID: leader, Assigned: last.Members[leader], Asked: g, Answer: &last,
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// writeBrokerLog writes a log with ten deploys of the group. Each generation is
// followed by 50 lines about other things.
func writeBrokerLog(_ context.Context, f *fixture, w io.Writer) error {
	for s := range f.deploys(10) {
		stamp := s.time.Format("2006-01-02 15:04:05,000")
		coordinator := func(format string, args ...any) {
			fmt.Fprintf(w, "[%s] INFO [GroupCoordinator 1]: %s (kafka.coordinator.group.GroupCoordinator)\n",
				stamp, fmt.Sprintf(format, args...))
		}
		rebalance := func(group, reason string) {
			coordinator("Preparing to rebalance group %s in state PreparingRebalance with old generation %d "+
				"(__consumer_offsets-9) (reason: %s)", group, s.generation-1, reason)
			coordinator("Stabilized group %s generation %d (__consumer_offsets-9) with %d members",
				group, s.generation, len(s.members))
		}

		reason := "removing member " + s.member + " on LeaveGroup"
		if s.joined {
			reason = "Adding new member " + s.member + " with group instance id None"
		}
		rebalance(groupName, reason)
		for i := range 10 {
			rebalance(fmt.Sprintf("other-%d", i), reason)
		}
		for i := range 30 {
			fmt.Fprintf(w, "[%s] INFO [LocalLog partition=orders-%d, dir=/data] Rolled new log segment at offset %d "+
				"in 1 ms. (kafka.log.LocalLog)\n", stamp, i, s.generation)
		}
	}
	return nil
}
