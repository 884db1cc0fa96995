package describe

import (
	"slices"

	"github.com/assignkit/assignkit/internal/call"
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
