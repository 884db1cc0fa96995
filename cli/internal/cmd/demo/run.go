package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/simulation"
)

const (
	frame         = 50 * time.Millisecond // interval between checks and redraws
	stableTimeout = time.Minute           // longest wait for a group to become stable
	maxSteps      = 2000                  // the most membership changes that are kept for --html
)

// A show is one run of the demo. Only its event loop may change it.
type show struct {
	options *options
	cluster *embedded.Cluster
	groups  []*group
	script  *script
	report  *report
	failure chan error

	began   time.Time
	members []string // member names after the current change
	queue   []change // changes requested from the keyboard
	current change   // the change in progress, or zero
	since   time.Time
	due     time.Time // time of the next scripted change

	// outcomes holds each group's result for the current membership change. An
	// entry is nil until its group is stable.
	outcomes []*outcome
	had      []holdings
	steps    [][]simulation.Step
	sums     []totals
	dropped  int // the number of old steps discarded to stay within maxSteps
	paused   bool
	shown    int
	keys     bool

	onStable func(group int) // if not nil, called after a group's outcome is recorded
}

// start is the kind of the first change, which starts the initial members.
const start = "start"

func run(ctx context.Context, o *options) error {
	if o.scene == sceneLoad {
		return playLoad(ctx, o)
	}
	var c console
	if o.live() {
		c = newTerminal(o.io)
	}
	return perform(ctx, o, c)
}

// perform runs the demo, on the console if there is one.
func perform(ctx context.Context, o *options, c console) (err error) {
	o.io.Linger.Store(int64(2 * closing))
	if o.html != "" { // fail now rather than after a long run
		if err := output.Writable(o.html); err != nil {
			return fmt.Errorf("--html: %w", err)
		}
	}
	s, err := newShow(ctx, o)
	if err != nil {
		return err
	}
	if err := s.play(ctx, c); err != nil {
		return err
	}
	if err := s.report.end(s); err != nil {
		return err
	}
	return s.writeHTML()
}

func newShow(ctx context.Context, o *options) (*show, error) {
	opts := o.cluster
	opts.Fake = append(opts.Fake,
		kfake.GroupMinSessionTimeout(time.Second),
		kfake.BrokerConfigs(map[string]string{"log.retention.ms": strconv.FormatInt(retention.Milliseconds(), 10)}),
	)
	cluster, err := embedded.Start(ctx, opts)
	if err != nil {
		return nil, err
	}
	s := &show{options: o, cluster: cluster, script: newScript(o.seed, o.members), failure: make(chan error, 1), began: time.Now()}
	s.report = &report{io: o.io, format: o.format}
	for i, spec := range o.strategies {
		s.groups = append(s.groups, newGroup(fmt.Sprintf("demo-%d", i+1), spec, o.topics))
	}
	n := len(s.groups)
	s.outcomes = make([]*outcome, n)
	s.had = make([]holdings, n)
	s.steps = make([][]simulation.Step, n)
	s.sums = make([]totals, n)
	return s, nil
}

// fail stops the demo with an error. It may be called from any goroutine.
func (s *show) fail(err error) {
	select {
	case s.failure <- err:
	default: // keep the first error
	}
}

// play runs the demo, then shuts down the members, producer and cluster.
func (s *show) play(ctx context.Context, c console) (err error) {
	defer s.cluster.Close()
	var topics []embedded.Topic
	for i := range s.options.topics {
		topics = append(topics, embedded.Topic{Name: s.options.topics[i].Name, Partitions: s.options.topics[i].Partitions})
	}
	if err := s.cluster.Create(ctx, topics...); err != nil {
		return err
	}
	f, err := newFeed(s.cluster, s.options.topics, s.fail)
	if err != nil {
		return err
	}
	defer f.close()
	defer s.end()
	var keys <-chan byte
	if c != nil {
		s.report.quiet = true
		if err := c.open(); err != nil {
			return err
		}
		defer func() {
			s.report.quiet = false
			err = errors.Join(err, c.close())
		}()
		keys = c.keys()
		s.keys = keys != nil
	}
	return s.loop(ctx, c, keys)
}

// end stops all groups in parallel.
func (s *show) end() {
	var all sync.WaitGroup
	for _, g := range s.groups {
		all.Go(g.end)
	}
	all.Wait()
}

// loop is the demo's event loop. Without a full-screen view, display and keys
// are nil.
func (s *show) loop(ctx context.Context, display console, keys <-chan byte) error {
	tick := time.NewTicker(frame)
	defer tick.Stop()

	// Without a duration, the channel stays nil and never fires.
	var deadline <-chan time.Time
	if d := s.options.duration; d > 0 {
		deadline = time.After(d)
	}

	if err := s.begin(change{kind: start}); err != nil {
		return err
	}

	for {
		if display != nil {
			if err := s.draw(display); err != nil {
				return err
			}
		}

		select {
		case <-ctx.Done():
			return nil
		case <-deadline:
			return nil
		case err := <-s.failure:
			return err
		case k := <-keys:
			if !s.key(k) {
				return nil
			}
		case <-tick.C:
			if err := s.proceed(time.Now()); err != nil {
				return err
			}
		}
	}
}

// key handles a key press, and returns false to quit.
func (s *show) key(k byte) bool {
	switch {
	case k == 'q' || k == 'Q' || k == 3 || k == 4: // Ctrl-C and Ctrl-D
		return false
	case k == ' ' || k == 'p':
		s.paused = !s.paused
		s.due = time.Now()
	case k >= '1' && int(k-'1') < len(s.groups):
		s.shown = int(k - '1')
	case k == 'a':
		s.ask(join)
	case k == 'k':
		s.ask(kill)
	case k == 'l':
		s.ask(leave)
	}
	return true
}

// ask queues a change requested from the keyboard.
func (s *show) ask(kind string) {
	members := slices.Clone(s.members)
	for _, c := range s.queue {
		members = c.apply(members)
	}
	switch {
	case kind == join && len(members) < maxMembers:
		s.queue = append(s.queue, change{join, free(members)})
	case kind == join:
		s.report.note(s, fmt.Sprintf("the limit is %d members", maxMembers))
	case len(members) > 1:
		s.queue = append(s.queue, change{kind, s.script.pick(members)})
	default:
		s.report.note(s, "cannot remove the last member")
	}
}

// apply returns the members after the change.
func (c change) apply(members []string) []string {
	if c.kind == join {
		return append(members, c.member)
	}
	return slices.DeleteFunc(members, func(m string) bool { return m == c.member })
}

// proceed checks whether the current membership change has finished, or starts
// the next change when it is due.
func (s *show) proceed(now time.Time) error {
	if s.current.kind != "" {
		return s.settle(now)
	}
	var next change
	switch {
	case len(s.queue) > 0:
		next, s.queue = s.queue[0], s.queue[1:]
	case !s.paused && !now.Before(s.due):
		next = s.script.next(s.members)
	default:
		return nil
	}
	return s.begin(next)
}

// begin starts the same membership change in all groups.
func (s *show) begin(c change) error {
	s.current, s.since = c, time.Now()
	clear(s.outcomes)
	if c.kind == start {
		for range s.options.members {
			s.members = append(s.members, free(s.members))
		}
	} else {
		s.members = c.apply(s.members)
	}
	if err := s.report.change(s); err != nil {
		return err
	}
	for _, g := range s.groups {
		g.change()
		if err := s.trigger(g, c); err != nil {
			return fmt.Errorf("%s: %w", g.spec, err)
		}
	}
	return nil
}

func (s *show) trigger(g *group, c change) error {
	switch c.kind {
	case start:
		for _, name := range s.members {
			if err := g.start(s.cluster, name, s.fail); err != nil {
				return err
			}
		}
	case join:
		return g.start(s.cluster, c.member, s.fail)
	case leave:
		g.find(c.member).leave()
	case kill:
		g.find(c.member).kill()
	}
	return nil
}

// settle records each group's outcome when it becomes stable or times out. The
// change ends once every group has an outcome.
func (s *show) settle(now time.Time) error {
	all := true
	for i, g := range s.groups {
		if s.outcomes[i] != nil {
			continue
		}
		late := now.Sub(s.since) > stableTimeout
		if !g.stable(now) && !late {
			all = false
			continue
		}
		if err := s.recordStable(i, now, late); err != nil {
			return err
		}
	}
	if all {
		s.current, s.due = change{}, now.Add(s.options.pace)
	}
	return nil
}

// recordStable measures and reports the outcome for group i.
func (s *show) recordStable(i int, now time.Time, late bool) error {
	g := s.groups[i]
	g.removeDeparted()
	has := holdings(g.ownedByMember())
	step, err := compare(s.options.topics, s.had[i], has, s.current)
	if err == nil {
		err = judge.Recorded(&step, s.options.protocols[g.spec])
	}
	if err != nil {
		return fmt.Errorf("%s: %s: %w", g.spec, s.current, err)
	}
	step.Rounds = g.rounds()
	o := &outcome{step: step, took: now.Sub(s.since), late: late}
	if s.current.kind != start {
		o.gap = g.gap(now)
	}
	s.outcomes[i], s.had[i] = o, has
	s.sums[i].add(o, s.current.kind)
	s.keep(i, step)
	if s.onStable != nil {
		s.onStable(i)
	}
	return s.report.stable(s, i, o)
}

// keep saves a step for the HTML report. Only the latest maxSteps steps are
// retained.
func (s *show) keep(i int, step simulation.Step) {
	if s.options.html == "" {
		return
	}
	s.steps[i] = append(s.steps[i], step)
	if len(s.steps[i]) > maxSteps {
		s.steps[i] = slices.Delete(s.steps[i], 0, 1)
		if i == 0 {
			s.dropped++
		}
	}
}
