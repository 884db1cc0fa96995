package pipe

import (
	"fmt"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// The kinds of [MemberRequest].
const (
	Describe Kind = 3 // asks for the member's user data, without the data that the strategy adds
	Join     Kind = 4 // asks for all of the user data
	Assigned Kind = 5 // reports an assignment
	Poll     Kind = 6 // asks whether a group that this member leads should rebalance
)

// A MemberRequest comes from any member of a classic group. Each request
// describes the member in full. Members can therefore share one assignctl
// process, and lose no state if that process restarts.
type MemberRequest struct {
	Kind       Kind
	Timeout    time.Duration
	Labels     []string // KEY=VALUE
	Capacity   int32
	Conversion string // "auto", "allow" or "refuse"
	// Rack is the rack to put in the user data. If Kind is Assigned, it is the
	// rack from the member's subscription.
	Rack   string
	Topics []string

	// LastJoin is the user data of the response to the member's last Join. It is
	// set only if Kind is Join, and is nil before the first.
	LastJoin []byte

	// The remaining fields are set only if Kind is Assigned. Poll has Group too.
	Group, Member string
	Generation    int32
	Partitions    []strategy.TopicPartitions
	UserData      []byte
}

// A MemberResponse is the response to a [MemberRequest].
type MemberResponse struct {
	Error    string
	UserData []byte
	// Changed reports that a static member's assignment may be based on
	// outdated labels, capacity, rack or topics. After Poll, it reports that a new
	// policy would move partitions.
	Changed bool
}

// IsMemberRequest reports whether body holds a [MemberRequest].
func IsMemberRequest(body []byte) bool {
	return len(body) > 0 && Kind(body[0]) >= Describe && Kind(body[0]) <= Poll
}

// Encode returns the encoded message, prefixed with its size.
func (q *MemberRequest) Encode() []byte {
	w := newWriter()
	w.int8(int8(q.Kind))
	w.int32(int32(q.Timeout.Milliseconds()))
	w.list(q.Labels, w.string)
	w.int32(q.Capacity)
	w.string(q.Conversion)
	w.string(q.Rack)
	w.list(q.Topics, w.string)
	if q.Kind == Join {
		w.bytes(q.LastJoin)
	}
	if q.Kind >= Assigned {
		w.string(q.Group)
	}
	if q.Kind == Assigned {
		w.string(q.Member)
		w.int32(q.Generation)
		w.list(q.Partitions, func(tp strategy.TopicPartitions) {
			w.string(tp.Topic)
			w.list(tp.Partitions, w.int32)
		})
		w.bytes(q.UserData)
	}
	return w.message()
}

// DecodeMemberRequest decodes a body that [Read] returned.
func DecodeMemberRequest(body []byte) (*MemberRequest, error) {
	r := &reader{data: body}
	q := &MemberRequest{
		Kind: Kind(r.fixed(1)[0]), Timeout: time.Duration(r.int32()) * time.Millisecond,
		Labels: r.list(4, r.string), Capacity: r.int32(), Conversion: r.string(), Rack: r.string(),
		Topics: r.list(4, r.string),
	}
	if q.Kind == Join {
		q.LastJoin = r.bytes()
	}
	if q.Kind >= Assigned {
		q.Group = r.string()
	}
	if q.Kind == Assigned {
		q.Member, q.Generation = r.string(), r.int32()
		q.Partitions = r.list(8, func() strategy.TopicPartitions {
			return strategy.TopicPartitions{Topic: r.string(), Partitions: r.list(4, r.int32)}
		})
		q.UserData = r.bytes()
	}
	if r.err != nil {
		return nil, fmt.Errorf("invalid request: %w", r.err)
	}
	return q, nil
}

// Encode returns the encoded message, prefixed with its size.
func (p *MemberResponse) Encode() []byte {
	w := newWriter()
	w.nullable(p.Error)
	if p.Error == "" {
		w.bytes(p.UserData)
		w.bool(p.Changed)
	}
	return w.message()
}

// DecodeMemberResponse decodes a body that [Read] returned.
func DecodeMemberResponse(body []byte) (*MemberResponse, error) {
	r := &reader{data: body}
	p := &MemberResponse{Error: r.string()}
	if p.Error == "" {
		p.UserData, p.Changed = r.bytes(), r.bool()
	}
	if r.err != nil {
		return nil, fmt.Errorf("invalid response: %w", r.err)
	}
	return p, nil
}
