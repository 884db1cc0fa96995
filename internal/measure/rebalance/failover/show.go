package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// members returns the experiment's four members. Their timeouts depend on the
// failover time, which is nine seconds with default broker settings. With those
// settings, the first member has the default timeouts. The last member has the
// shortest allowed session timeout. The middle two have the same session
// timeout, but one of them sends heartbeats as rarely as allowed.
func members(at cluster) (list []*member, rare *member) {
	session := func(d time.Duration) time.Duration { return max(d, at.shortest) }
	rare = &member{session: session(at.takeOver * 7 / 4), heartbeat: at.takeOver * 33 / 20}
	return []*member{
		{session: session(at.takeOver * 5), heartbeat: at.takeOver / 3},
		{session: rare.session, heartbeat: at.takeOver / 6},
		rare,
		{session: session(at.takeOver * 2 / 3), heartbeat: at.takeOver / 6},
	}, rare
}

// show runs the experiment and prints each member's result.
func show(ctx context.Context, at cluster, out io.Writer) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute+15*at.takeOver)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	s, err := openStage(ctx, at, fmt.Sprintf("failover-%d", time.Now().UnixNano()))
	if err != nil {
		return err
	}
	list, rare := members(at)
	err = s.bereave(ctx, at, list, rare, fail)
	for _, m := range list {
		if m.consumer != nil {
			err = errors.Join(err, m.consumer.Close())
		}
	}
	fail(nil)
	err = errors.Join(err, s.close())
	if err != nil {
		return err
	}
	return report(out, list)
}

// bereave starts the members and kills their coordinator. The kill comes just
// before the member with the longest heartbeat interval would send its next
// heartbeat. bereave then waits until every member can commit again.
func (s *stage) bereave(ctx context.Context, at cluster, list []*member, rare *member, fail context.CancelCauseFunc) error {
	groups, err := s.groups(ctx, len(list))
	if err != nil {
		return err
	}
	for i, m := range list {
		if err := m.start(at, groups[i], s.topic, fail); err != nil {
			return err
		}
	}
	err = poll.Until(ctx, tick, "all members are consuming", func() bool { return all(list, (*member).readsAll) })
	if err != nil {
		return err
	}
	if err := poll.Sleep(ctx, time.Until(rare.longSilent())); err != nil {
		return err
	}
	for _, m := range list {
		m.watch()
	}
	if err := at.kill(ctx, s.victim); err != nil {
		return err
	}
	for _, m := range list {
		m.mark()
	}
	return poll.Until(ctx, tick, "commits get responses again", func() bool { return all(list, (*member).recovered) })
}

// all reports whether a condition holds for every member. It does not
// short-circuit.
func all(list []*member, is func(*member) bool) bool {
	so := true
	for _, m := range list {
		so = is(m) && so
	}
	return so
}

// report prints a table of the members' results.
func report(out io.Writer, list []*member) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SESSION\tHEARTBEATS\tPARTITIONS\tGENERATION\tSILENT\tTWICE\tCOMMITS AGAIN AFTER")
	for _, m := range list {
		became := "kept"
		if m.lost > 0 {
			became = "lost"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%d → %d\t%s\t%d\t%s\n", seconds(m.session), seconds(m.heartbeat), became, m.before, m.after, seconds(m.silent), m.twice, seconds(m.away))
	}
	return w.Flush()
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1fs", d.Seconds()) }
