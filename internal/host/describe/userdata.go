package describe

import (
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// HasHooks reports which hooks an assignor has. A plugin has both methods, but
// may forward them to nothing.
func HasHooks(a strategy.Assignor) (userData, onAssignment bool) {
	provider, userData := strategy.As[strategy.UserDataProvider](a)
	if remote := call.TraitsOf(provider).Plugin; remote != nil {
		userData, _ = remote.Hooks()
	}

	notifier, onAssignment := strategy.As[strategy.Notifier](a)
	if remote := call.TraitsOf(notifier).Plugin; remote != nil {
		_, onAssignment = remote.Hooks()
	}
	return userData, onAssignment
}

// Hooks returns the names of the assignor's hooks. A caller that cannot run
// hooks uses the names in its warning.
func Hooks(a strategy.Assignor) (names []string) {
	userData, onAssignment := HasHooks(a)
	if userData {
		names = append(names, "the UserData hook")
	}
	if onAssignment {
		names = append(names, "the OnAssignment hook")
	}
	return names
}

// Notify calls the assignor's OnAssignment hook, if it has one.
func Notify(a strategy.Assignor, r strategy.Received) {
	if notifier, ok := strategy.As[strategy.Notifier](a); ok {
		notifier.OnAssignment(r)
	}
}

// UserData calls the assignor's UserData hook, or returns nil if it has none.
func UserData(a strategy.Assignor, topics []string) ([]byte, error) {
	if provider, ok := strategy.As[strategy.UserDataProvider](a); ok {
		return provider.UserData(topics)
	}
	return nil, nil
}

// JoinData returns a copy of the assignor's user data for a JoinGroup request.
func JoinData(a strategy.Assignor, topics []string) ([]byte, error) {
	data, err := UserData(a, topics)
	if err != nil {
		return nil, err
	}
	return slices.Clone(data), nil // the assignor may reuse its buffer
}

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
