package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/poll"
	"github.com/assignkit/assignkit/internal/testkit/subprocess"
)

// shortest is the brokers' default minimum session timeout.
const shortest = 6 * time.Second

// patience is the timeout for each wait in the demo. It is shorter than the
// default session timeout, so a takeover within this time shows that the
// sentinel worked.
const patience = 30 * time.Second

// tick is the interval between checks of the members' records.
const tick = 5 * time.Millisecond

// A timing has the members' time settings.
type timing struct {
	session   time.Duration // session timeout without a sentinel; other setups use the default, 45 s
	heartbeat time.Duration
	handOver  time.Duration // the hand-over delay; 0 selects the consumer's default
}

// show kills a member in each of the three setups, and prints how long the
// takeover took.
func show(ctx context.Context, brokers []string, t timing, out io.Writer) error {
	for i, kind := range []struct {
		name string
		args []string
	}{
		{fmt.Sprintf("no sentinel, %v session timeout", t.session), []string{"-session", t.session.String()}},
		{fmt.Sprintf("sentinel, %v heartbeats", t.heartbeat), []string{"-sentinel"}},
		{"sentinel and nudges", []string{"-sentinel", "-nudge"}},
	} {
		args := []string{"-brokers", strings.Join(brokers, ","), "-group", fmt.Sprintf("takeover-%d", i)}
		args = append(args, kind.args...)
		gap, err := crash(ctx, append(args, "-heartbeat", t.heartbeat.String(), "-handover", t.handOver.String()))
		if err != nil {
			return fmt.Errorf("%s: %w", kind.name, err)
		}
		fmt.Fprintf(out, "%s: %v without a record\n", kind.name, gap.Round(time.Millisecond))
	}
	return nil
}

// crash starts two members and kills one. It returns the longest time for which
// any of the killed member's partitions went unread.
func crash(ctx context.Context, args []string) (gap time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	ctx, fail := context.WithCancelCause(ctx)
	stays, err := start(args, fail)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, stays.Stop(patience)) }()
	dies, err := start(args, fail)
	if err != nil {
		return 0, err
	}
	defer func() { _ = dies.Kill() }() // it is usually dead by then
	bothConsume := func() bool { return len(stays.reads()) > 0 && len(dies.reads()) > 0 }
	if err := poll.Until(ctx, tick, "both members consume", bothConsume); err != nil {
		return 0, err
	}
	_ = dies.Kill() // an earlier exit has cancelled ctx
	last := dies.reads()
	err = poll.Until(ctx, tick, "the surviving member takes over", func() bool {
		first := stays.since(last)
		for p, at := range last {
			if first[p].IsZero() {
				return false
			}
			gap = max(gap, first[p].Sub(at))
		}
		return true
	})
	return gap, err
}

// A process is a member that runs as a child process.
type process struct {
	subprocess.Process

	mu      sync.Mutex
	records []record
}

// A record is a member's report of one consumed record.
type record struct {
	partition int
	at        time.Time
}

// start launches a member. It calls fail if the process exits unexpectedly.
func start(args []string, fail func(error)) (*process, error) {
	program, err := os.Executable()
	if err != nil {
		return nil, err
	}
	p := &process{}
	p.Cmd = exec.Command(program, append([]string{"member"}, args...)...)
	p.Cmd.Stderr = os.Stderr
	p.OnLine = p.note
	p.OnUnexpectedExit = func(err error) { fail(errors.Join(errors.New("a member exited unexpectedly"), err)) }
	return p, p.Start()
}

// note records a line of the member's output, which names a record's partition.
func (p *process) note(line string) {
	partition, err := strconv.Atoi(line)
	if err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.records = append(p.records, record{partition, time.Now()})
}

// reads returns the time of the member's last record in each partition.
func (p *process) reads() map[int]time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	last := map[int]time.Time{}
	for _, r := range p.records {
		last[r.partition] = r.at
	}
	return last
}

// since returns, for each partition p, when the member first read a record
// after last[p].
func (p *process) since(last map[int]time.Time) map[int]time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := map[int]time.Time{}
	for _, r := range p.records {
		if first[r.partition].IsZero() && r.at.After(last[r.partition]) {
			first[r.partition] = r.at
		}
	}
	return first
}
