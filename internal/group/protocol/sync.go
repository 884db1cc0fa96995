// This file turns an assignor's result into the leader's SyncGroup request.

package protocol

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/strategy"
)

// A MemberAssignment is one member's entry in the leader's SyncGroup request.
type MemberAssignment struct {
	ID         string
	Assignment []byte // an [Assignment] of version [Newest]
	UserData   []byte // the end of Assignment, for a client that encodes the partitions itself
}

// EncodeAssignments encodes an assignment for each of j.Members, in order. It
// ignores assignments to unknown members, which [strategy.Validate] reports.
// The encoded slices share one allocation, but appending to any of them is
// safe.
//
// A member's user data is a [UserData] that combines its hand-over hints with
// the assignor's data from a.UserData. It is null if the member has neither. A
// static member that sent a [UserData] also gets its [Checksum], if that fits.
// A member that refuses [Conversion] always gets user data, and a member that
// allows it may get no checksum. [Join.AssignedBy] decides for the others.
//
// For [StickyName], the user data holds only the partitions and generation in
// Java's format, because some clients echo it in their next join.
//
// An error names the member. It wraps [ErrLimit] or an error from
// [UserData.AppendBinary].
func (j *Join) EncodeAssignments(
	generation int32, a *strategy.Assignment, hints map[string]UserData,
) ([]MemberAssignment, error) {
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
		encoded := slices.Clip(all[from:])
		out[i] = MemberAssignment{ID: j.Members[i].ID, Assignment: encoded, UserData: parts[i].userDataIn(encoded)}
	}
	return out, nil
}

// A memberPart is one member's assignment with its encoded sizes.
type memberPart struct {
	partitions []strategy.TopicPartitions
	topics     int    // number of topics with partitions
	written    []byte // the member's encoded owned partitions, reused if its assignment is unchanged
	list       int    // encoded size of the partitions
	sticky     bool
	user       *UserData // the user data to encode, or nil if there is none
	userSizes  userDataSizes
	idle       []string // topics to list without partitions
	empty      []byte   // the bytes to send as user data if the user field is nil
	size       int      // encoded size of the whole assignment
}

// measure chooses what the assignment of member i contains, and computes its
// encoded size.
func (p *memberPart) measure(join *Join, i int, assignment *strategy.Assignment, hints map[string]UserData) error {
	member := &join.Members[i]
	var err error
	p.partitions = assignment.Members[member.ID]
	if join.claims[i] != nil && alias.Same(p.partitions, member.Owned) {
		// The member keeps its partitions, so its own encoding can be reused.
		p.written = join.claims[i]
		p.list = len(join.claims[i])
	} else {
		p.list, p.topics, err = sizePartitions(p.partitions)
		if err != nil {
			return err
		}
	}
	p.size = 2 + p.list + 4 // version, partitions, length of the user data

	// Two formats have no envelope. Java's sticky format repeats the partitions
	// and adds the generation, and a raw assignor's data is sent as it is.
	p.sticky = join.name == StickyName
	if p.sticky {
		p.size += p.list + 4
		return nil
	}
	if join.raw {
		p.empty = assignment.UserData[member.ID]
		p.size += len(p.empty)
		return nil
	}

	envelope, hinted := hints[member.ID]
	assignor := assignment.UserData[member.ID]
	conversion := join.Conversions[i]
	envelope.Checksum = join.checksums[i]
	classic := join.staysClassic(i)
	if envelope.Checksum != 0 || classic {
		envelope.Conversion = cmp.Or(conversion, ConversionUnstated)
	}

	// Non-empty user data keeps the broker from converting the group to the
	// consumer protocol, so an envelope is sent only if it is needed.
	switch {
	case hinted || assignor != nil || classic:
		// There is user data anyway, so the checksum may stay.
	case envelope.Conversion == 0:
		return nil
	case conversion.DropsChecksum(member):
		// In place of the checksum, the assignment lists all subscribed topics.
		// Its user data is null for default settings, and empty otherwise.
		p.idle = idleTopics(member.Topics, p.partitions)
		for _, topic := range p.idle {
			p.size += 2 + len(topic) + 4
		}
		if !Plain(member) {
			p.empty = []byte{}
		}
		return nil
	}

	envelope.Assignor = assignor
	p.user = new(envelope)
	p.userSizes, err = p.user.measure()
	if err != nil {
		p.user.Conversion = 0 // drop the field to save space; the other user data still blocks conversion
		p.userSizes, err = p.user.measure()
	}
	if err != nil {
		p.user.Checksum = 0 // drop the checksum too; at worst, a change across a restart goes unnoticed
		p.userSizes, err = p.user.measure()
	}
	if err != nil {
		return err
	}
	p.size += p.userSizes.all()
	return nil
}

func (p *memberPart) append(b []byte, generation int32) []byte {
	b = binary.BigEndian.AppendUint16(b, uint16(Newest))
	from := len(b)
	if p.written != nil {
		b = append(b, p.written...)
	} else {
		b = appendPartitions(b, p.partitions, p.topics)
	}

	// Each idle topic is an entry without partitions, which raises the count at
	// the start of the list.
	for _, topic := range p.idle {
		b = binary.BigEndian.AppendUint32(appendText(b, topic), 0)
		binary.BigEndian.PutUint32(b[from:], binary.BigEndian.Uint32(b[from:])+1)
	}

	list := b[from:]
	switch {
	case p.sticky:
		b = binary.BigEndian.AppendUint32(b, uint32(len(list)+4))
		b = append(b, list...)
		return binary.BigEndian.AppendUint32(b, uint32(generation))
	case p.user != nil:
		b = binary.BigEndian.AppendUint32(b, uint32(p.userSizes.all()))
		return p.user.append(b, p.userSizes)
	}
	return appendBytes(b, p.empty)
}

// userDataIn returns the user data in the encoded assignment, or nil if it is
// null.
func (p *memberPart) userDataIn(encoded []byte) []byte {
	switch {
	case p.sticky:
		return encoded[len(encoded)-p.list-4:]
	case p.user != nil:
		return encoded[len(encoded)-p.userSizes.all():]
	}
	return p.empty
}

// Fit returns the longest prefix of list whose encoding in user data takes at
// most the given number of bytes. Truncating a hand-over hint is safe, because
// it only slows the hand-over down.
func Fit(list []strategy.TopicPartitions, room int) []strategy.TopicPartitions {
	room -= itemHead + 4
	for i := range list {
		room -= 2 + len(list[i].Topic) + 4
		n := len(list[i].Partitions)
		room -= 4 * n
		if room >= 0 {
			continue
		}

		fits := n - (-room+3)/4
		if fits <= 0 {
			return list[:i:i]
		}
		return append(list[:i:i], strategy.TopicPartitions{
			Topic: list[i].Topic, Partitions: list[i].Partitions[:fits:fits],
		})
	}
	return list
}

// HintRoom returns the bytes left for hints beside the assignor's user data.
func HintRoom(assignor []byte) int {
	return MaxUserData - len(userDataHead) - 1 - 4 - 4 - len(assignor) - 2*itemHead - 8
}

// Fits reports whether u can be encoded together with the assignor's user data.
func (u *UserData) Fits(assignor []byte) bool {
	own := *u
	own.Assignor = assignor
	_, err := own.measure()
	return err == nil
}
