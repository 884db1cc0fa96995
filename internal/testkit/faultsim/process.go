package faultsim

import (
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/strategy"
)

// A Process is a client: a member and the application around it.
type Process struct {
	Name     string
	Instance string
	Machine  Machine

	w        *World
	spec     Spec
	alive    bool
	draining bool
	capacity int32
	refused  bool          // the state machine rejected the last input
	leftAt   time.Duration // when Leave was called, or 0
	plans    int
	topics   []string // the subscribed topics
	// told lists the partitions that will move to this process, as the leader
	// announced in generation toldIn.
	told           []strategy.TopicPartitions
	toldIn         int32
	knows          []membership.TopicCount // the process's latest topic metadata
	ended          *membership.End
	paused         time.Duration // when the process's pause ends
	cutFrom, cutTo time.Duration // the period in which all of the process's traffic is dropped
	lanes          [3]*conn
	wakeAt         time.Duration
	app            application
	callbacks      callbackChecker
	traffic        traffic
	leads          leadership
}

// A Machine is a member's state machine, for the classic or consumer protocol.
type Machine interface {
	Step(now membership.Time, in membership.Input) membership.Output
	State() membership.State
	Identity() (memberID string, generation int32, commits bool)
	Generation() int32
	Owned() []strategy.TopicPartition
	Processing() []strategy.TopicPartition
	Describe() string
}

func (w *World) newMachine(cfg membership.Config) (Machine, error) {
	if w.group == nil {
		return membership.New(cfg)
	}
	cfg.Offers, cfg.HoldAfter = nil, 200*time.Millisecond
	cfg.Seed += uint64(len(w.procs)) // each process has its own member id
	return membership.NewConsumer(cfg)
}

// Launch starts a process.
func (w *World) Launch(s Spec) {
	cfg := s.config()
	if f := w.opts.Faulty.Member; f != nil {
		f(&cfg)
	}
	m, err := w.newMachine(cfg)
	if err != nil {
		panic(err)
	}
	if wrap := w.opts.Faulty.Wrap; wrap != nil {
		m = wrap(m)
	}
	p := &Process{
		Name: s.Name, Instance: s.Instance, Machine: m, w: w, spec: s, alive: true, wakeAt: membership.Never,
		capacity: cfg.Capacity,
	}
	p.callbacks.state = map[strategy.TopicPartition]membership.Kind{}
	p.callbacks.lost = map[strategy.TopicPartition]ownership{}
	p.app.init(p)
	w.procs = append(w.procs, p)
	w.note("%s starts", p.Name)
	p.subscribe(s.Topics)
	p.refreshPeriodically()
	if s.Drain {
		p.Drain()
	}
	p.step(membership.Start{})
	p.app.work()
}

// Kill crashes a process, without a LeaveGroup.
func (p *Process) Kill() {
	p.w.note("%s is killed", p.Name)
	p.alive = false
	p.breakSilently()
	p.lanes = [3]*conn{}
}

// Pause suspends the whole process for d, as a debugger or a long GC pause
// does.
func (p *Process) Pause(d time.Duration) {
	p.w.note("%s stands still for %v", p.Name, d)
	if p.w.group != nil {
		d = max(d, p.paused-p.w.now) // a new pause must not shorten the current pause
	}
	p.paused = p.w.now + d
}

// Cut silently drops all traffic to and from the process for d.
func (p *Process) Cut(d time.Duration) {
	p.w.note("%s is cut off for %v", p.Name, d)
	p.cutFrom, p.cutTo = p.w.now, p.w.now+d
	p.breakSilently()
}

// breakSilently breaks all connections without notifying the process.
func (p *Process) breakSilently() {
	for _, c := range p.lanes {
		if c != nil {
			c.broken = true
		}
	}
}

// at calls do at time t, or when a pause of the process ends after t.
func (p *Process) at(t time.Duration, do func()) { p.w.at(t, func() { p.whenAwake(do) }) }

// whenAwake calls do now, or when the process's pause ends.
func (p *Process) whenAwake(do func()) {
	switch {
	case !p.alive:
	case p.w.now < p.paused:
		p.at(p.paused, do)
	default:
		do()
	}
}

// step acts as the event loop: it feeds an input to the state machine and
// performs the resulting actions.
func (p *Process) step(in membership.Input) {
	if !p.alive {
		return
	}

	world := p.w
	before := p.Machine.State()
	out := p.Machine.Step(world.now, in)
	if world.opts.Verbose {
		for _, line := range membership.DescribeOutput(&out) {
			if line[:min(len(line), 14)] != "send Heartbeat" {
				world.note("%s: %s", p.Name, line)
			}
		}
		if after := p.Machine.State(); after != before {
			world.note("%s is %v", p.Name, after)
		}
	}

	// Close connections first, so that this output's requests use new ones.
	for _, lane := range out.Close {
		if c := p.lanes[lane]; c != nil {
			c.broken = true
			p.lanes[lane] = nil
		}
	}

	// A false hint can make a member hand its partitions back for a while.
	// Settle allows for that time.
	if out.Rest > 0 && world.opts.Lies {
		world.restsUntil = max(world.restsUntil, world.now+out.Rest)
	}

	p.refused = out.Refused != nil && world.group == nil
	if p.refused {
		p.draining = false
		p.spec.Drain = false
	}

	if out.Assigned != nil && world.group == nil {
		p.received(out.Assigned)
		p.retryAssignor(out.Assigned.Generation)
	}
	p.app.take(&out)

	// Assignments and metadata refreshes take time, so their results arrive as
	// later inputs.
	if out.Compute != nil {
		compute := *out.Compute
		takes := world.delay()
		p.plans++
		if p.plans == 1 {
			takes += p.spec.Plan
		}
		p.at(world.now+takes, func() { p.lead(&compute) })
	}
	if out.RefreshPattern {
		p.at(world.now+world.delay(), p.refreshBeforeJoin)
	}
	if out.Refresh {
		p.at(world.now+world.delay(), p.refreshMetadata)
	}

	for _, r := range out.Requests {
		world.send(p, r)
	}
	if out.Ended != nil {
		p.ended = out.Ended
		p.alive = false
		if world.group != nil {
			p.checkEnd(out.Ended.Err)
		}
	}
	p.sleep(out.Wake)
}

func (p *Process) sleep(until time.Duration) {
	if until == membership.Never || p.wakeAt > p.w.now && p.wakeAt <= until {
		return
	}
	if until <= p.w.now && p.alive {
		p.w.fault("%s wants to be woken at %v, in the past: %s", p.Name, until, p.Machine.Describe())
		return
	}
	p.wakeAt = until
	p.at(until, func() {
		if p.wakeAt == until {
			p.wakeAt = membership.Never
			p.step(membership.Tick{})
		}
	})
}
