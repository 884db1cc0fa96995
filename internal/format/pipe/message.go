package pipe

import (
	"fmt"
	"time"
)

const (
	magic   = "assignkit"
	version = 2
)

// A Greeting is the first message from "assignctl serve". It signals that the
// process is ready, and describes its strategy.
type Greeting struct {
	Protocol    string
	Cooperative bool
	Hooks       bool // the strategy needs every Join and Assigned request
	Polls       bool // the policy can change, so a leader should send Poll requests
}

// A Kind is the type of a request.
type Kind int8

// The kinds of request.
const (
	Classic Kind = 1 // sent by the leader of a classic group
	Broker  Kind = 2 // sent by the coordinator of a KIP-848 group
)

// A Request asks for the assignment of one group. Null strings decode as "".
type Request struct {
	Kind    Kind
	Timeout time.Duration
	Topics  []Topic
	Members []Member
	Group   string // empty if the sender is a broker
}

// A Topic has a name in a [Classic] request, and an id in a [Broker] request.
type Topic struct {
	Name       string
	ID         [16]byte
	Partitions int32
	Racks      [][]string
}

// A Member is a member of the group in a [Request].
type Member struct {
	ID, InstanceID, Rack string
	Generation           int32
	Subscribed           []int32 // indexes into Request.Topics; members may share the slice
	Owned                []Partitions
	UserData             []byte
}

// Partitions lists partitions of one topic.
type Partitions struct {
	Topic   int32 // an index into Request.Topics
	Numbers []int32
}

// A Response has either an error or an assignment for each member.
type Response struct {
	Error, Warning string
	Members        []Assignment
	Degraded       bool // the strategy failed, so the assignment comes from a fallback
}

// An Assignment holds the partitions and user data for one member.
type Assignment struct {
	Partitions []Partitions
	UserData   []byte
}

// Encode returns the encoded message, prefixed with its size.
func (g *Greeting) Encode() []byte {
	w := newWriter()
	w.string(magic)
	w.int32(version)
	w.string(g.Protocol)
	w.bool(g.Cooperative)
	w.bool(g.Hooks)
	w.bool(g.Polls)
	return w.message()
}

// Encode returns the encoded message, prefixed with its size.
func (q *Request) Encode() []byte {
	w := newWriter()
	w.int8(int8(q.Kind))
	w.int32(int32(q.Timeout.Milliseconds()))
	w.list(q.Topics, func(t Topic) {
		w.nullable(t.Name)
		w.data = append(w.data, t.ID[:]...)
		w.int32(t.Partitions)
		w.list(t.Racks, func(racks []string) { w.list(racks, w.string) })
	})
	w.list(q.Members, func(m Member) {
		w.string(m.ID)
		w.nullable(m.InstanceID)
		w.nullable(m.Rack)
		w.int32(m.Generation)
		w.list(m.Subscribed, w.int32)
		w.list(m.Owned, w.partitions)
		w.bytes(m.UserData)
	})
	w.nullable(q.Group)
	return w.message()
}

// Encode returns the encoded message, prefixed with its size.
func (p *Response) Encode() []byte {
	w := newWriter()
	w.nullable(p.Error)
	if p.Error != "" {
		return w.message()
	}
	w.nullable(p.Warning)
	w.list(p.Members, func(a Assignment) {
		w.list(a.Partitions, w.partitions)
		w.bytes(a.UserData)
	})
	w.bool(p.Degraded)
	return w.message()
}

// DecodeRequest decodes a body that [Read] returned. It checks the kind, the
// timeout and all topic indexes. User data shares memory with body.
func DecodeRequest(body []byte) (*Request, error) {
	r := &reader{data: body}
	q := &Request{Kind: Kind(r.fixed(1)[0]), Timeout: time.Duration(r.int32()) * time.Millisecond}
	if q.Kind != Classic && q.Kind != Broker {
		r.fail("unknown kind %d", q.Kind)
	}
	if q.Timeout <= 0 {
		r.fail("the timeout is %v", q.Timeout)
	}
	q.Topics = r.list(28, func() Topic {
		return Topic{
			Name: r.string(), ID: [16]byte(r.fixed(16)), Partitions: r.int32(),
			Racks: r.list(4, func() []string { return r.list(4, r.rack) }),
		}
	})
	r.topics = len(q.Topics)
	q.Members = r.list(28, func() Member {
		return Member{
			ID: r.string(), InstanceID: r.string(), Rack: r.rack(), Generation: r.int32(),
			Subscribed: r.subscription(), Owned: r.list(8, r.partitions), UserData: r.bytes(),
		}
	})
	q.Group = r.string()
	if r.err != nil {
		return nil, fmt.Errorf("invalid request: %w", r.err)
	}
	return q, nil
}

// DecodeResponse decodes the body of the response to q.
func DecodeResponse(body []byte, q *Request) (*Response, error) {
	r := &reader{data: body, topics: len(q.Topics)}
	p := &Response{Error: r.string()}
	if p.Error == "" {
		p.Warning = r.string()
		p.Members = r.list(8, func() Assignment {
			return Assignment{Partitions: r.list(8, r.partitions), UserData: r.bytes()}
		})
		p.Degraded = r.bool()
	}
	if r.err != nil {
		return nil, fmt.Errorf("invalid response: %w", r.err)
	}
	return p, nil
}
