package consumer

import (
	"slices"
)

// A guardian tells a sentinel about the member. It belongs to the driver's loop, but for begin and end, between which the loop runs.
type guardian struct {
	driver *driver
	guard  Guard // nil: there is none
	told   Will
}

// begin has the member guarded, if it is to be.
func (g *guardian) begin(d *driver) {
	g.driver = d
	if d.cfg.Sentinel == nil {
		return
	}
	g.guard = d.cfg.Sentinel.Guard(Guarded{
		Group: d.cfg.Group, InstanceID: d.cfg.InstanceID, Sarama: d.cfg.saramaConfig(), SessionTimeout: d.cfg.SessionTimeout,
		Report: func(err error) { d.observe(SentinelTrouble{Err: err}) },
	})
}

// tell says who the member is, before anything is sent under that name.
func (g *guardian) tell(member string) {
	if g.guard == nil {
		return
	}
	w := Will{MemberID: member, Coordinator: g.told.Coordinator}
	if node := g.driver.machine.Coordinator(); node >= 0 {
		w.Coordinator = g.driver.lanes.Addr(node)
	}
	w.Peers, w.PeerKey = g.driver.nudges.others()
	if w.MemberID == g.told.MemberID && w.Coordinator == g.told.Coordinator && w.PeerKey == g.told.PeerKey && slices.Equal(w.Peers, g.told.Peers) {
		return
	}
	w.Brokers = slices.Clone(g.driver.cfg.Brokers)
	for _, addr := range g.driver.brokers.Brokers() {
		if !slices.Contains(w.Brokers, addr) {
			w.Brokers = append(w.Brokers, addr)
		}
	}
	g.told = w
	g.guard.Tell(w)
}

// end says goodbye: what is left to do, the member has done.
func (g *guardian) end() {
	if g.guard != nil {
		g.guard.Goodbye()
	}
}
