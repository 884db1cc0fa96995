package protocol

import "github.com/assignkit/assignkit/strategy"

// Foreign is an assignor that another client also runs, under the same name.
type Foreign interface {
	// ForeignName returns the protocol name that the other client uses.
	ForeignName() string
}

// IsRaw reports whether an assignor's user data is sent without a [UserData]
// envelope, which other clients cannot read. That is true of a [Foreign]
// assignor, unless a wrapper has changed its protocol name.
func IsRaw(a strategy.Assignor) bool {
	f, ok := strategy.As[Foreign](a)
	return ok && f.ForeignName() == a.Name()
}

// DecodeRawJoin is like [DecodeJoin], for an assignor for which [IsRaw] is
// true. Assignments encoded from the result carry no hand-over hints.
func DecodeRawJoin(name string, members []JoinMember) *Join { return decodeJoin(name, members, true) }
