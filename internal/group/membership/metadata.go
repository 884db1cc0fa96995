package membership

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// offers writes what the member says to each assignor. A cooperative member claims all that it has or has been given, also what it is
// about to give up; an eager one has given everything up. The claim's generation is the one applied last, which also makes the metadata
// differ from round to round, so that a follower's join starts one. So it is named after a loss as well, when nothing is claimed: a member that said
// the same as when it came would be let back into the generation that it has given up, and what is still under way of that would count.
func (m *Machine) offers() ([]wire.Offer, error) {
	m.claimed = nil
	var releasing set
	if m.cfg.cooperative() {
		m.claimed = m.announced.minus(m.lost).plus(m.assigned).plus(m.committing())
		releasing = m.claimed.minus(m.assigned)
	}
	owned, generation := m.claimed.lists(), m.generation
	if generation == strategy.NoGeneration {
		generation = m.quit
	}
	topics := m.topics
	if m.drainsByBroker() {
		topics = nil
	}
	out := make([]wire.Offer, len(m.cfg.Offers))
	for i, o := range m.cfg.Offers {
		s := protocol.Subscription{
			Version: protocol.Newest, Topics: topics, Owned: owned, Generation: generation, Rack: m.cfg.Rack,
		}
		var err error
		switch {
		case o.Name != protocol.StickyName && o.Raw:
			s.UserData = m.userData[o.Name]
		case o.Name != protocol.StickyName:
			s.UserData, err = m.userDataOf(&o, releasing)
		case m.generation != strategy.NoGeneration:
			s.UserData, err = protocol.AppendSticky(nil, m.previous.lists(), m.generation)
		}
		if err == nil {
			out[i].Metadata, err = s.AppendBinary(nil)
		}
		if err != nil {
			return nil, fmt.Errorf("membership: encoding the subscription for assignor %q: %w", o.Name, err)
		}
		out[i].Name = o.Name
	}
	return out, nil
}

// awaitUserData has the next join wait for what assignors send along from now on.
func (m *Machine) awaitUserData() {
	if m.cfg.UserData > 0 {
		m.dataBy = m.now + m.cfg.UserData
	}
}

// described is what the member says of itself.
func (m *Machine) described() *protocol.UserData {
	return &protocol.UserData{Labels: m.cfg.Labels, Capacity: m.cfg.Capacity, Draining: m.draining}
}

// userDataOf writes what the member says to an assignor in this project's own format. What it is releasing, and what it had before it gave
// everything up, are hints: of those there is as much as there is room for, since without the rest a join is no worse than others'.
func (m *Machine) userDataOf(o *Offer, releasing set) ([]byte, error) {
	u := m.described()
	u.Follows, u.Nudge, u.Assignor = m.cfg.handsOver(), m.cfg.Nudge, m.userData[o.Name]
	u.Conversion = m.cfg.Conversion
	if slices.Contains(m.uptime, o.Name) {
		u.Started = m.cfg.Started
	}
	data, err := u.AppendBinary(nil)
	if err != nil {
		return nil, err
	}
	if u.Preparation = m.describePreparation((protocol.MaxUserData - len(data)) / 2); !u.Fits(u.Assignor) {
		u.Preparation = protocol.Preparation{}
	}
	if data, err = u.AppendBinary(data[:0]); err != nil {
		return nil, err
	}
	room := protocol.MaxUserData - len(data)
	understood := o.Protocol != strategy.ProtocolCooperative || protocol.NamedCooperative(o.Name)
	if len(m.previous) > 0 && understood && !m.cfg.cooperative() {
		u.Previous = &protocol.Previous{Generation: m.generation, Partitions: protocol.Fit(m.previous.lists(), room-4)}
	}
	u.Releasing = protocol.Fit(releasing.lists(), room)
	u.Expecting = protocol.Fit(m.coming.lists(), room/2)
	if len(u.Expecting) > 0 {
		u.Releasing = protocol.Fit(u.Releasing, room/2)
	}
	return u.AppendBinary(data[:0])
}
