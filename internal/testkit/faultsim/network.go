package faultsim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/group/coordinator"
	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// A conn is a connection of a process to a broker.
type conn struct {
	w      *World
	p      *Process
	lane   membership.Lane
	node   int // the broker's id, or -1 for any broker
	broken bool
	// The up and down fields are the arrival times of the latest request and
	// the latest response. Later messages must not arrive earlier.
	up, down time.Duration
}

// An origin identifies the connection and request that a response belongs to.
type origin struct {
	c  *conn
	id uint64
}

// A message is a request in flight. It includes the topic metadata that the
// sender had when it sent the request.
type message struct {
	c     *conn
	r     membership.Request
	knows []membership.TopicCount
}

// A source describes the sender of the request that a broker is handling.
type source struct {
	p     *Process
	late  bool // the connection broke before the broker handled the request
	knows []membership.TopicCount
}

// stray reports whether the request's connection has broken, or the sender's
// metadata has an outdated id for the topic.
func (s source) stray(w *World, topic string) bool {
	return s.late || slices.ContainsFunc(s.knows, func(t membership.TopicCount) bool { return t.Topic == topic && t.ID != w.topics[topic].id })
}

// A rule matches requests or responses by member and request type. The member
// "*" matches all members.
type rule struct {
	member, name string
}

func (r rule) fits(p *Process, body any) bool {
	kind := strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%T", body), "wire."), "Reply")
	return (r.member == "*" || r.member == p.Name) && strings.EqualFold(r.name, kind)
}

// send carries a request to its broker, and opens a connection if necessary.
func (w *World) send(p *Process, r membership.Request) {
	const noFollowUp = "the expected second round did not start"
	if j, ok := r.Body.(wire.Join); ok && w.opts.Strict && j.Reason == noFollowUp && !w.someStatic() {
		w.fault("%s: %s, though nothing went wrong", p.Name, j.Reason)
	}
	if j, ok := r.Body.(wire.Join); ok && p.spec.Garbage {
		r.Body = w.garble(j)
	}
	if j, ok := r.Body.(wire.Join); ok && w.lying {
		r.Body = w.falsifyJoinHints(j)
	}
	p.checkRate(r.Body)
	c := p.lanes[r.Lane]
	if c == nil {
		c = &conn{w: w, p: p, lane: r.Lane, node: int(r.Node)}
		p.lanes[r.Lane] = c
		c.up = w.now + w.delay() // connecting takes one extra network delay
	}
	if w.now < p.cutTo {
		c.broken = true
	}
	if c.broken {
		return // the connection is dead, but the process does not know yet
	}
	if c.node >= 0 && !w.brokers[c.node].alive {
		c.breakOff(w.delay())
		return
	}
	c.up = max(c.up, w.now+w.delay())
	m := message{c, r, p.knows}
	w.at(c.up, func() { w.arrive(m) })
}

// arrive delivers a request to its broker. If the connection has broken, the
// request is randomly lost or applied, perhaps much later. A real broker also
// handles requests that it read before a disconnect.
func (w *World) arrive(m message) {
	c, r := m.c, m.r
	if c.broken {
		if w.rng.IntN(2) == 0 {
			return
		}
		if w.rng.IntN(3) == 0 {
			w.at(w.now+time.Duration(w.rng.Int64N(int64(time.Second))), func() { w.handle(m) })
			return
		}
	}
	fits := func(rule rule) bool { return rule.fits(c.p, r.Body) && !c.broken }
	if i := slices.IndexFunc(w.holding, fits); i >= 0 {
		w.holding = slices.Delete(w.holding, i, i+1)
		w.held = append(w.held, func() { w.handle(m) })
		return
	}
	if slices.ContainsFunc(w.blocked, fits) {
		w.at(w.now+10*time.Millisecond, func() { w.arrive(m) })
		return
	}
	w.handle(m)
}

// handle makes a broker process a request.
func (w *World) handle(m message) {
	c, r := m.c, m.r
	if _, ok := r.Body.(wire.FindCoordinator); ok {
		w.deliver(c, r.ID, w.find())
		return
	}
	b := w.brokers[c.node]
	if !b.alive {
		c.breakOff(w.delay())
		return
	}
	w.ids++
	w.pending[w.ids] = origin{c, r.ID}
	w.source = source{p: c.p, late: c.broken, knows: m.knows}
	if w.group != nil {
		w.answer(w.ids, b.serveConsumer(r.Body))
	} else {
		b.step(coordinator.Received{ID: w.ids, Request: r.Body})
	}
	w.source = source{}
}

// answer sends a response to the process that made the request.
func (w *World) answer(id uint64, body wire.Reply) {
	o := w.pending[id]
	delete(w.pending, id)
	w.deliver(o.c, o.id, body)
}

func (w *World) deliver(c *conn, id uint64, body wire.Reply) {
	for i, l := range w.losing {
		if l.fits(c.p, body) {
			w.losing = slices.Delete(w.losing, i, i+1)
			w.note("%s: the answer to its %s is lost", c.p.Name, l.name)
			c.breakOff(w.delay())
			return
		}
	}
	c.down = max(c.down, w.now+w.delay())
	w.at(c.down, func() {
		if !c.broken {
			c.p.whenAwake(func() {
				if !c.broken {
					w.noteRefusal(c.p, body)
					if w.now > c.p.paused { // after a pause, the request may already have timed out
						c.p.traffic.received(w.now, body)
					}
					c.p.step(membership.Replied{ID: id, Body: body})
				}
			})
		}
	})
}

// breakOff breaks the connection. The process detects the break after the given
// delay.
func (c *conn) breakOff(after time.Duration) {
	if c.broken {
		return
	}
	c.broken = true
	c.p.at(c.w.now+after, func() {
		if c.p.lanes[c.lane] == c {
			c.p.lanes[c.lane] = nil
			c.p.step(membership.Disconnected{Lane: c.lane})
		}
	})
}

// Break breaks one of a process's coordinator connections.
func (w *World) Break(p *Process, lane membership.Lane) {
	if c := p.lanes[lane]; c != nil {
		w.note("%s: its %v connection breaks", p.Name, lane)
		c.breakOff(w.delay())
	}
}

// Unblock releases all blocked and held requests.
func (w *World) Unblock() {
	w.blocked, w.holding = nil, nil
	for _, handle := range w.held {
		w.at(w.now, handle)
	}
	w.held = nil
}

// garble corrupts the metadata of a JoinGroup request.
func (w *World) garble(j wire.Join) wire.Join {
	j.Offers = slices.Clone(j.Offers)
	for i := range j.Offers {
		junk := make([]byte, w.rng.IntN(40))
		for k := range junk {
			junk[k] = byte(w.rng.IntN(256))
		}
		j.Offers[i].Metadata = append([]byte{0, 3, 0x7f}, junk...)
	}
	return j
}

// someStatic reports whether any process was ever static. A static member may
// stop without LeaveGroup even if there is no fault.
func (w *World) someStatic() bool {
	return slices.ContainsFunc(w.procs, func(p *Process) bool { return p.Instance != "" })
}

// noteRefusal logs a response that has an error.
func (w *World) noteRefusal(p *Process, body wire.Reply) {
	if !w.opts.Verbose {
		return
	}
	if text := wire.Describe(body); !strings.Contains(text, "NONE") || w.group != nil {
		w.note("%s: is told %s", p.Name, text)
	}
}
