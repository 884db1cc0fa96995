package host

import "github.com/assignkit/assignkit/internal/group/protocol"

// Encode returns each member's assignment for the SyncGroup request. If the
// assignor's user data for a member is too large, it is logged and left out, so
// that the partitions are still assigned.
func (h *Host) Encode(r *Result) ([]protocol.MemberAssignment, error) {
	sent := r.Assignment
	sent.UserData = make(map[string][]byte, len(sent.UserData))
	for id, data := range r.Assignment.UserData {
		_, err := (&protocol.UserData{Assignor: data}).AppendBinary(nil)
		h.Skipped("assignor", err)
		if err == nil {
			sent.UserData[id] = data
		}
	}

	// There are no hints, as such a client neither announces nor postpones moves.
	return r.request.Join.EncodeAssignments(r.Group.Generation, &sent, nil)
}

// EncodeUserData returns the user data of [Host.Encode] by member id, for a
// client that encodes the partitions itself.
func (h *Host) EncodeUserData(r *Result) (map[string][]byte, error) {
	encoded, err := h.Encode(r)
	data := make(map[string][]byte, len(encoded))
	for _, m := range encoded {
		data[m.ID] = m.UserData
	}
	return data, err
}
