package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"
)

// members are those of the experiment. With brokers as they come, which miss one of them after nine seconds, the first is a member as members come, and the
// last one has the shortest session that they take. The two between have the same session; the heartbeats of one of them are as rare as may be.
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

// show does the experiment and prints what has become of the members.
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
	if err = errors.Join(err, s.close()); err != nil {
		return err
	}
	return report(out, list)
}

// bereave starts members, kills their coordinator when the one whose heartbeats are rare has not sent any for a while, and waits until commits of all are
// answered again.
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
	if err := wait(ctx, "all members are consuming", func() bool { return all(list, (*member).readsAll) }); err != nil {
		return err
	}
	if err := sleep(ctx, time.Until(rare.longSilent())); err != nil {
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
	return wait(ctx, "commits get responses again", func() bool { return all(list, (*member).recovered) })
}

// all says whether something is so of all members. It asks each of them.
func all(list []*member, is func(*member) bool) bool {
	so := true
	for _, m := range list {
		so = is(m) && so
	}
	return so
}

// report prints a table.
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
