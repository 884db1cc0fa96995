package protocol

import "github.com/assignkit/assignkit/strategy"

// Foreign is an assignor that another client also runs, under the same name.
type Foreign interface {
	// ForeignName returns that name.
	ForeignName() string
}

// IsRaw reports whether an assignor's user data goes on the wire as it is, with no
// [UserData] around it. The other client could not read that envelope. A wrapper
// that changes the name makes the protocol ours.
func IsRaw(a strategy.Assignor) bool {
	f, ok := strategy.As[Foreign](a)
	return ok && f.ForeignName() == a.Name()
}

// DecodeRawJoin is [DecodeJoin] for an assignor whose user data is raw. The join's
// assignments carry no hints.
func DecodeRawJoin(name string, members []JoinMember) *Join { return decodeJoin(name, members, true) }
