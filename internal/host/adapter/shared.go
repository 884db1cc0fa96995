package adapter

import (
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// SharedUserData replaces [Host.UserData] for a client that uses one host for
// several eager members, and does not say which is joining. siblings has the
// last assignments of those that may subscribe to these topics.
func (h *Host) SharedUserData(topics []string, siblings []protocol.Sibling) []byte {
	last := protocol.Previous{Generation: strategy.NoGeneration}
	if len(siblings) == 1 {
		last = protocol.Previous{Generation: siblings[0].Generation, Partitions: siblings[0].Partitions}
	}
	data := h.userData(topics, last)

	envelope, ok, _ := protocol.DecodeUserData(data) // the host's own data is valid
	if !ok || len(siblings) == 0 {
		return data
	}
	envelope.Siblings = siblings
	extended, err := envelope.AppendBinary(nil)
	if err != nil {
		h.Skipped("previous partitions of the members with the same topics", err)
		return data
	}
	return extended
}

// SetLead says which assignment is in effect: r, or another host's if r is nil.
// A shared host cannot tell from its joins, as a follower's may leave the group
// stable while another of its members leads.
func (h *Host) SetLead(r *Result) {
	if r == nil {
		h.watch.Load().Assigned(nil)
		return
	}
	h.followUp(r)
}
