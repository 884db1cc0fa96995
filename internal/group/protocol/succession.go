package protocol

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"time"
)

// A Rollout is what a member reports for rolling deploys; see package
// succession. It is encoded only if it has a revision.
type Rollout struct {
	Revision string
	// Patience is how much longer the member may wait: for a successor if it is
	// draining, and otherwise for a predecessor.
	Patience time.Duration
	Age      time.Duration // time since the member's first assignment
	Size     int32         // the largest [Succession.Size] of late
	// Proven says that the member has had partitions for a while, and works.
	Proven bool
	Health Health
	Passed bool // the member has handled a record or been proven, so its revision hands nothing back
}

// Health says whether a member's handler and OnAssign work.
type Health uint8

// The values of [Health]. Older members send none, which reads as 0.
const (
	HealthUnknown Health = 0
	HealthGood    Health = 1 // nothing has kept failing of late
	HealthFailing Health = 2 // the member keeps failing, and has not passed
	HealthResting Health = 3 // it is handing partitions back, or waits for its next trial
)

// AsksToHandBack reports whether a member wants its revision to have no work.
func (h Health) AsksToHandBack() bool { return h == HealthFailing || h == HealthResting }

// A Role is a member's part in a rolling deploy.
type Role uint8

// The roles. A leader that ignores revisions sends none, which reads as 0.
const (
	RoleNone              Role = 1
	RoleAwaitsPredecessor Role = 2 // owns nothing until an old member drains
	RoleAwaitsSuccessor   Role = 3 // keeps its partitions, although it is draining
	RoleSuccessor         Role = 4 // takes over its partner's partitions
	RolePredecessor       Role = 5 // hands its partitions to its partner
	RoleHandsBack         Role = 6 // counts as draining, because its revision has failed its trial
)

// Waits reports whether the member has yet to get a partner.
func (r Role) Waits() bool { return r == RoleAwaitsPredecessor || r == RoleAwaitsSuccessor }

// Outgoing reports whether the member's partitions are meant for a successor.
func (r Role) Outgoing() bool { return r == RoleAwaitsSuccessor || r == RolePredecessor }

// A Succession is the leader's response to a [Rollout]. It is encoded only if
// it has a role.
type Succession struct {
	Role    Role
	Partner string // a member id, or ""
	Size    int32  // how many members have partitions, without those that a deploy has added
	// Unproven says that the member's revision has no proven member. If the
	// member has no partitions, it is not ready. Otherwise it must rejoin once
	// it is proven.
	Unproven bool
	// OnTrial says that the group has members of an older revision, and none
	// that has proven this member's. Older leaders check only the former.
	OnTrial bool
}

// String continues a sentence that begins with the member's name. It is empty
// for a member that has no part in a deploy.
func (s Succession) String() string {
	switch s.Role {
	case RoleAwaitsPredecessor:
		return "waits for a member of another revision to stop"
	case RoleAwaitsSuccessor:
		return "waits for a successor"
	case RoleSuccessor:
		return "takes over from " + s.Partner
	case RolePredecessor:
		return "hands over to " + s.Partner
	case RoleHandsBack:
		return "leaves its partitions to older members, as its revision has failed its trial"
	}
	return ""
}

// encodeSuccession encodes u.Rollout and u.Succession as tagged items.
func (u *UserData) encodeSuccession() (b []byte, err error) {
	if r := u.Rollout; r.Revision != "" {
		if err := checkLabel("revision", r.Revision); err != nil {
			return nil, fmt.Errorf("revision: %w", err)
		}
		value := appendText(nil, r.Revision)
		for _, n := range []int64{r.Patience.Milliseconds(), int64(r.Age / time.Second), int64(r.Size)} {
			value = binary.BigEndian.AppendUint32(value, uint32(min(max(n, 0), math.MaxInt32)))
		}
		value = appendOptional(value, flag(r.Proven), byte(r.Health), flag(r.Passed))
		b = appendBytes(append(b, tagRollout), value)
	}

	if s := u.Succession; s.Role != 0 {
		if len(s.Partner) > math.MaxInt16 {
			return nil, fmt.Errorf("a member id of %d bytes: %w", len(s.Partner), ErrLimit)
		}
		value := appendText([]byte{byte(s.Role)}, s.Partner)
		value = binary.BigEndian.AppendUint32(value, uint32(s.Size))
		value = appendOptional(value, flag(s.Unproven), flag(s.OnTrial))
		b = appendBytes(append(b, tagSuccession), value)
	}
	return b, nil
}

func flag(is bool) byte {
	if is {
		return 1
	}
	return 0
}

// appendOptional appends an item's last fields, without the zeros at their end.
func appendOptional(b []byte, fields ...byte) []byte {
	return append(b, bytes.TrimRight(fields, "\x00")...)
}

// optional reads a field of appendOptional.
func (r *reader) optional(what string) byte {
	if r.left() == 0 {
		return 0
	}
	return r.int8(what)
}

func (r *reader) rollout() Rollout {
	at := r.at
	revision := string(r.text("rollout"))
	patience := r.int32("rollout")
	age := r.int32("rollout")
	size := r.int32("rollout")
	proven := r.optional("rollout") == 1
	health := Health(r.optional("rollout"))
	passed := r.optional("rollout") == 1

	if revision == "" || min(patience, age, size) < 0 || checkLabel("revision", revision) != nil {
		r.fail("rollout", at, ErrLimit)
	}
	return Rollout{
		Revision: revision, Size: size, Proven: proven, Health: health, Passed: passed,
		Patience: time.Duration(patience) * time.Millisecond, Age: time.Duration(age) * time.Second,
	}
}

func (r *reader) succession() Succession {
	role := Role(r.int8("succession"))
	partner := string(r.text("succession"))
	size := r.int32("succession")
	unproven := r.optional("succession") == 1
	onTrial := r.optional("succession") == 1
	return Succession{Role: max(role, RoleNone), Partner: partner, Size: size, Unproven: unproven, OnTrial: onTrial}
}
