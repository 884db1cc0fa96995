// The leader's side of a round, second half: from an assignor's answer to what SyncGroup sends.

package protocol

import (
	"cmp"
	"encoding/binary"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A MemberAssignment is what SyncGroup sends for one member.
type MemberAssignment struct {
	ID         string
	Assignment []byte // an [Assignment] of version [Newest]
}

// EncodeAssignments writes what a gives to each of the members, all of them, in their order, also those that a has nothing for. What a
// says of others is passed over: that is for [strategy.Validate] to name. All assignments are parts of one allocation; appending to one
// does not write into the next.
//
// Each member's user data is a [UserData] of what hints has for it, by its id, and what the assignor sends it in a.UserData; it is null
// where both have nothing. A static member that has sent a [UserData] is told what was heard of it as well, if there is room. For [StickyName] it is what Java's sticky assignor would send at the next join, the member's partitions and
// this generation, as some clients send back what they are given; there is no room for anything else, so that hints and a.UserData
// are left out.
//
// A member's [Conversion] can force user data, or replace the checksum.
//
// An error names the member that something is too large for; it wraps [ErrLimit] or, for hints, what [UserData.AppendBinary] returns.
func (j *Join) EncodeAssignments(generation int32, a *strategy.Assignment, hints map[string]UserData) ([]MemberAssignment, error) {
	parts := make([]memberPart, len(j.Members))
	size := 0
	for i := range parts {
		if err := parts[i].measure(j, i, a, hints); err != nil {
			return nil, fmt.Errorf("assignment of member %q: %w", j.Members[i].ID, err)
		}
		size += parts[i].size
	}
	all := make([]byte, 0, size)
	out := make([]MemberAssignment, len(parts))
	for i := range parts {
		from := len(all)
		all = parts[i].append(all, generation)
		out[i] = MemberAssignment{ID: j.Members[i].ID, Assignment: all[from:len(all):len(all)]}
	}
	return out, nil
}

// A memberPart is what one member is sent, measured.
type memberPart struct {
	partitions []strategy.TopicPartitions
	topics     int    // that have partitions
	written    []byte // the partitions as the member itself wrote them, if it is given what it claimed
	list       int    // size of the partitions
	sticky     bool
	user       *UserData // nil for null
	userSizes  userDataSizes
	idle       []string // topics to list without partitions
	empty      []byte   // user data if user is nil
	size       int      // of the whole assignment
}

func (part *memberPart) measure(j *Join, i int, a *strategy.Assignment, hints map[string]UserData) error {
	m := &j.Members[i]
	var err error
	part.partitions = a.Members[m.ID]
	if j.claims[i] != nil && same(part.partitions, m.Owned) {
		part.written, part.list = j.claims[i], len(j.claims[i])
	} else if part.list, part.topics, err = sizePartitions(part.partitions); err != nil {
		return err
	}
	part.size = 2 + part.list + 4
	if part.sticky = j.name == StickyName; part.sticky {
		part.size += part.list + 4
		return nil
	}
	if j.raw {
		part.empty = a.UserData[m.ID]
		part.size += len(part.empty)
		return nil
	}
	u, hinted := hints[m.ID]
	assignor := a.UserData[m.ID]
	conversion := j.Conversions[i]
	if u.Heard = j.heard[i]; u.Heard != 0 || conversion == ConversionRefused {
		u.Conversion = cmp.Or(conversion, ConversionUnstated)
	}
	switch {
	case hinted || assignor != nil: // conversion is blocked with or without a checksum
	case u.Conversion == 0:
		return nil
	case conversion.DropsChecksum(m):
		part.idle = idleTopics(m.Topics, part.partitions)
		for _, topic := range part.idle {
			part.size += 2 + len(topic) + 4
		}
		if !Plain(m) {
			part.empty = []byte{}
		}
		return nil
	}
	u.Assignor = assignor
	part.user = new(u)
	if part.userSizes, err = part.user.measure(); err != nil {
		part.user.Conversion = 0 // so much user data blocks conversion anyway
		part.userSizes, err = part.user.measure()
	}
	if err != nil {
		part.user.Heard = 0 // without which nothing is wrong, but that a restart may not be noticed
		part.userSizes, err = part.user.measure()
	}
	if err != nil {
		return err
	}
	part.size += part.userSizes.all()
	return nil
}

func (part *memberPart) append(b []byte, generation int32) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(Newest))
	from := len(b)
	if part.written != nil {
		b = append(b, part.written...)
	} else {
		b = appendPartitions(b, part.partitions, part.topics)
	}
	for _, topic := range part.idle {
		b = binary.BigEndian.AppendUint32(appendText(b, topic), 0)
		binary.BigEndian.PutUint32(b[from:], binary.BigEndian.Uint32(b[from:])+1)
	}
	list := b[from:]
	switch {
	case part.sticky:
		b = binary.BigEndian.AppendUint32(b, uint32(len(list)+4))
		b = append(b, list...)
		return binary.BigEndian.AppendUint32(b, uint32(generation))
	case part.user != nil:
		b = binary.BigEndian.AppendUint32(b, uint32(part.userSizes.all()))
		return part.user.append(b, part.userSizes)
	}
	return appendBytes(b, part.empty)
}
