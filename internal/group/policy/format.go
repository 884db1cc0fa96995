package policy

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Format says how the members of an assignor encode their user data.
type Format struct {
	Name string // the protocol name
	Raw  bool   // see [protocol.IsRaw]
}

// FormatOf returns an assignor's format.
func FormatOf(a strategy.Assignor) Format { return Format{Name: a.Name(), Raw: protocol.IsRaw(a)} }

// DecodeJoin decodes the members' subscriptions.
func (f Format) DecodeJoin(members []protocol.JoinMember) *protocol.Join {
	if f.Raw {
		return protocol.DecodeRawJoin(f.Name, members)
	}
	return protocol.DecodeJoin(f.Name, members)
}

// ReceivedData returns a copy of the assignor's part of an assignment's user
// data.
func (f Format) ReceivedData(data []byte) ([]byte, error) {
	if f.Raw {
		return slices.Clone(data), nil
	}
	return ReceivedData(f.Name, data)
}
