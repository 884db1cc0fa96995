package protosim

import (
	"cmp"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/host/round"
	"github.com/assignkit/assignkit/strategy"
)

// A process simulates a client of the classic protocol. It consists of a
// membership state machine and a [worker].
type process struct {
	worker
	c         *classic
	spec      strategy.Member
	machine   *membership.Machine
	serials   [3]int // a counter per connection; closing increments it, so that late responses are discarded
	wakeAt    time.Duration
	pollPhase time.Duration // offset of the member's poll calls within the poll interval

	prefetched []strategy.TopicPartition
	inCallback bool // a callback is running
	gone       bool
	older      bool // the member joined before the current change
	seen       []Observation

	memory round.Memory // used while the member leads

	warmAt map[strategy.TopicPartition]time.Duration // when each partition's state finishes loading
}

// launch starts a process.
func (c *classic) launch(spec strategy.Member) {
	offer := membership.Offer{Name: c.format.Name, Raw: c.format.Raw, Protocol: strategy.ProtocolOf(c.assignor)}
	cfg := membership.Config{
		Group: groupName, ClientID: spec.ID, InstanceID: spec.InstanceID, Rack: spec.Rack,
		Offers:   []membership.Offer{offer},
		HandOver: c.cfg.Protocol == HandOver, Steady: c.cfg.Protocol != HandOver,
		Prepares: c.cfg.Protocol == HandOver && c.cfg.Prepare > 0,
		Session:  c.cfg.Session, Rebalance: c.cfg.Rebalance, Heartbeat: c.cfg.Heartbeat, Seed: c.rng.Uint64(),
	}
	if c.hooks.Exist() {
		cfg.UserData = time.Second // joins wait for sendUserData, which takes no time
	}
	machine, err := membership.New(cfg)
	if err != nil {
		c.err = err
		return
	}
	p := &process{worker: newWorker(&c.clock, c.ledger, spec.ID), c: c, spec: spec, machine: machine,
		wakeAt: membership.Never}
	if c.cfg.Poll > 0 {
		p.pollPhase = time.Duration(c.rng.Int64N(int64(c.cfg.Poll)))
	}
	c.members[spec.ID] = p
	c.order = append(c.order, p)
	p.step(membership.Subscribe{Topics: spec.Topics, Known: c.counts})
	p.step(membership.Start{})
	p.sendUserData()
}

// update changes the member's metadata and makes it rejoin.
func (p *process) update(spec strategy.Member) {
	topics := p.spec.Topics
	p.spec = spec
	if !slices.Equal(topics, spec.Topics) {
		p.step(membership.Subscribe{Topics: spec.Topics, Known: p.c.counts})
		p.sendUserData()
		return
	}
	p.step(membership.Rejoin{Reason: "the member says something else of itself", Cause: rejoin.MemberChanged})
}

// beats schedules an extra heartbeat, which shifts the timing of later
// heartbeats.
func (p *process) beats(at time.Duration) { p.c.at(at, func() { p.step(membership.Nudged{}) }) }

// crash ends the process without sending LeaveGroup.
func (p *process) crash() {
	delete(p.c.members, p.spec.ID)
	p.exit()
}

func (p *process) exit() {
	p.gone = true
	p.c.hooks.Leave(p.c.ctx, p.spec.ID)
	p.end()
}

// step feeds one input to the state machine and carries out its output.
func (p *process) step(in membership.Input) {
	if p.gone {
		return
	}
	out := p.machine.Step(p.c.now, in)

	// A new serial number discards the responses still due on a closed
	// connection.
	for _, connection := range out.Close {
		p.serials[connection]++
	}

	for _, tp := range out.Stop {
		p.stop(tp)
	}
	if out.Assigned != nil {
		p.receive(out.Assigned)
	}
	if out.Callback != nil {
		p.call(out.Callback)
	}
	if out.Coming != nil {
		p.prefetched = *out.Coming
	}
	if out.Prepare != nil {
		p.prepare(*out.Prepare)
	}

	// A prefetched partition already has its first records.
	for _, tp := range out.Start {
		fetchDelay := p.c.cfg.Start
		if slices.Contains(p.prefetched, tp) {
			fetchDelay = 0
		}
		p.start(tp, fetchDelay)
	}

	if out.Compute != nil {
		compute := *out.Compute
		p.c.after(p.c.cfg.Plan, func() {
			computed := p.c.plan(&compute, &p.memory)
			p.step(computed)
		})
	}
	for _, r := range out.Requests {
		p.send(r)
	}

	if out.Ended != nil {
		if out.Ended.Err != nil && p.c.err == nil {
			p.c.err = out.Ended.Err
		}
		p.exit()
		return
	}
	p.sleep(out.Wake)
}

func (p *process) sleep(until time.Duration) {
	if until == membership.Never || p.wakeAt > p.c.now && p.wakeAt <= until {
		return
	}
	p.wakeAt = until
	p.c.at(until, func() {
		if p.wakeAt == until {
			p.wakeAt = membership.Never
			p.step(membership.Tick{})
		}
	})
}

// call simulates a callback. Assign includes an offset fetch, and Revoke
// includes a commit.
func (p *process) call(c *membership.Callback) {
	takes := time.Duration(0)
	switch c.Kind {
	case membership.Assign:
		takes = p.c.cfg.RoundTrip + p.c.cfg.Assign + p.warmUpLeft(c.Partitions)
		p.c.requests++
	case membership.Revoke:
		takes = p.c.cfg.Revoke
		p.c.requests++
	case membership.Lost:
	}
	p.inCallback = true
	p.observe(describeCallback(c))
	id := c.ID
	p.c.after(takes, func() {
		p.inCallback = false
		p.step(membership.CallbackDone{ID: id})
	})
}

// send carries a request to the coordinator.
func (p *process) send(r membership.Request) {
	o := origin{p: p, lane: int(r.Lane), serial: p.serials[r.Lane], id: r.ID}
	body := r.Body
	p.c.noteSetback(p, body)
	if text := describeMessage(body); text != "" {
		p.c.note(p.spec.ID, Coordinator, text)
	}
	p.c.at(p.c.now+p.c.cfg.RoundTrip/2, func() {
		b := p.c.broker
		switch _, finds := body.(wire.FindCoordinator); {
		case p.gone && r.Lane != membership.Offsets: // drop an exited process's requests, except offset requests
		case finds:
			p.c.requests++
			p.deliver(o, p.c.find())
		case !b.up || b.node != r.Node:
			p.lose(o)
		default:
			b.receive(o, body)
		}
	})
}

// deliver carries a response back to the member. If Config.Poll is set, a
// heartbeat error is delayed until the next poll.
func (p *process) deliver(o origin, body wire.Reply) {
	at := p.c.now + p.c.cfg.RoundTrip - p.c.cfg.RoundTrip/2
	if h, ok := body.(wire.HeartbeatReply); ok && h.Code != wire.None && p.c.cfg.Poll > 0 {
		at += p.c.cfg.Poll - (at-p.pollPhase+p.c.cfg.Poll)%p.c.cfg.Poll
	}
	text := describeMessage(body)
	if text != "" {
		p.c.note(Coordinator, p.spec.ID, text)
	}
	p.c.at(at, func() {
		if p.serials[o.lane] == o.serial {
			if text != "" {
				p.observe(text)
			}
			p.step(membership.Replied{ID: o.id, Body: body})
		}
	})
}

// lose breaks the connection that a request was sent over.
func (p *process) lose(o origin) {
	p.c.after(p.c.cfg.RoundTrip-p.c.cfg.RoundTrip/2, func() {
		if p.serials[o.lane] == o.serial {
			p.serials[o.lane]++
			if membership.Lane(o.lane) == membership.Group {
				p.observe("its connection breaks")
			}
			p.step(membership.Disconnected{Lane: membership.Lane(o.lane)})
		}
	})
}

// settled says whether the process has nothing more to do.
func (p *process) settled() bool {
	return p.gone || p.machine.State() == membership.Stable && !p.inCallback && p.starting == 0 && !p.leaving
}

// receive passes an assignment to the member's assignor.
func (p *process) receive(a *membership.Assigned) {
	if !p.c.hooks.Exist() {
		return
	}
	// The assignment of classic.bootstrap does not come from the assignor.
	if p.c.owners == nil {
		err := p.c.hooks.Receive(p.c.ctx, &p.spec, a.Generation, strategy.ByTopic(a.Partitions), a.UserData)
		p.c.err = cmp.Or(p.c.err, err)
	}
	p.c.after(0, p.sendUserData)
}

// sendUserData gives the state machine the user data for its next join.
func (p *process) sendUserData() {
	if p.gone || !p.c.hooks.Exist() {
		return
	}
	data, err := p.c.hooks.UserData(p.c.ctx, &p.spec)
	p.c.err = cmp.Or(p.c.err, err)
	p.step(membership.UserData{ByName: map[string][]byte{p.c.format.Name: data}})
}

// prepare starts loading state for each given partition, unless loading has
// already begun. It cancels the loading of all other partitions.
func (p *process) prepare(parts []strategy.TopicPartition) {
	before := p.warmAt
	p.warmAt = make(map[strategy.TopicPartition]time.Duration, len(parts))
	for _, tp := range parts {
		at, running := before[tp]
		if !running {
			at = p.c.now + p.c.cfg.Prepare
			p.c.at(at, func() {
				if p.warmAt[tp] == at {
					p.step(membership.Prepared{Partition: tp})
				}
			})
		}
		p.warmAt[tp] = at
	}
}

// warmUpLeft returns how long the assign callback still needs to load the state
// of the given partitions. Partitions load in parallel.
func (p *process) warmUpLeft(parts []strategy.TopicPartition) (left time.Duration) {
	for _, tp := range parts {
		at, begun := p.warmAt[tp]
		if !begun {
			return p.c.cfg.Prepare
		}
		left = max(left, at-p.c.now)
	}
	return left
}
