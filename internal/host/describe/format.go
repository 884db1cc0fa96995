package describe

import (
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// A Format says how the members of an assignor encode their user data.
type Format struct {
	Name string // the protocol name
	// Raw says that user data has no [protocol.UserData] envelope, which other
	// clients cannot read. That is so for another client's strategy, unless a
	// wrapper has changed its protocol name.
	Raw bool
}

// FormatOf returns an assignor's format.
func FormatOf(a strategy.Assignor) Format {
	foreign := ForeignName(a)
	return Format{Name: a.Name(), Raw: foreign != "" && foreign == a.Name()}
}

// IsRaw reports whether an assignor's format is [Format.Raw].
func IsRaw(a strategy.Assignor) bool { return FormatOf(a).Raw }

// ForeignName returns the protocol name under which another client runs the
// assignor, or "".
func ForeignName(a strategy.Assignor) string {
	return Trait(a, func(t call.Traits) bool { return t.ForeignName != "" }).ForeignName
}

// DecodeJoin decodes the members' subscriptions.
func (f Format) DecodeJoin(members []protocol.JoinMember) *protocol.Join {
	if f.Raw {
		return protocol.DecodeRawJoin(f.Name, members)
	}
	return protocol.DecodeJoin(f.Name, members)
}

// ReceivedData returns a copy of the assignor's part of an assignment's user
// data. Data without an envelope, as another client's leader sends it, is all
// the assignor's.
func (f Format) ReceivedData(data []byte) ([]byte, error) {
	if f.Raw {
		return slices.Clone(data), nil
	}

	switch u, ours, err := protocol.DecodeUserData(data); {
	case f.Name == protocol.StickyName: // the data only repeats the assignment
		return nil, nil
	case err != nil:
		return nil, err
	case ours:
		data = u.Assignor
	}
	return slices.Clone(data), nil
}
