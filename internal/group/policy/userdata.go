package policy

import (
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// RemoteHooks is an assignor that has both hooks only to forward them, as a
// plugin's has.
type RemoteHooks interface {
	// Hooks reports which hooks have an effect.
	Hooks() (userData, onAssignment bool)
}

// HasHooks reports which hooks an assignor has.
func HasHooks(a strategy.Assignor) (userData, onAssignment bool) {
	provider, userData := strategy.As[strategy.UserDataProvider](a)
	if remote, ok := provider.(RemoteHooks); ok {
		userData, _ = remote.Hooks()
	}

	notifier, onAssignment := strategy.As[strategy.Notifier](a)
	if remote, ok := notifier.(RemoteHooks); ok {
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

// JoinData returns a copy of the assignor's user data for a JoinGroup request.
func JoinData(a strategy.Assignor, topics []string) ([]byte, error) {
	data, err := strategy.UserDataFor(a, topics)
	if err != nil {
		return nil, err
	}
	return slices.Clone(data), nil // the assignor may reuse its buffer
}

// ReceivedData returns a copy of the assignor's part of an assignment's user
// data. The protocol name determines the format of the data.
func ReceivedData(name string, data []byte) ([]byte, error) {
	switch u, ours, err := protocol.DecodeUserData(data); {
	case name == protocol.StickyName:
		return nil, nil
	case err != nil:
		return nil, err
	case ours:
		data = u.Assignor
	}
	return slices.Clone(data), nil
}

// Unconfirmed reports whether a static member has settings that the leader may
// not have seen, because the assignment's user data has no checksum. A leader
// that runs Sarama sends checksums only if it can look up instance ids.
func Unconfirmed(userData []byte, self *protocol.UserData) bool {
	u, _, err := protocol.DecodeUserData(userData)
	return (err != nil || u.Checksum == 0) && (self.Conversion != 0 || len(self.Labels) > 0 || self.Capacity > 1)
}
