package main

import (
	"context"
	"slices"
	"time"

	"github.com/assignkit/assignkit/strategy"
)

// A Peer is one assignor of one library.
type Peer struct {
	Library, Assignor string

	// Cooperative peers withhold moving partitions for a round. They are called
	// again until every partition is assigned.
	Cooperative bool

	// Outside means that the assignor has its own process, which is killed when
	// a call's context ends.
	Outside bool

	// Prepare converts a group to the library's input, without changing the
	// group. It is not timed. It runs before every call, because libraries
	// modify their input.
	Prepare func(g *strategy.Group) (Call, error)
}

// A Call runs the assignor once. The duration excludes converting its input and
// its result.
type Call func(ctx context.Context) (plan, time.Duration, error)

// String names the peer, as in franz-go/cooperative-sticky.
func (p Peer) String() string { return p.Library + "/" + p.Assignor }

// protocol returns the protocol under which the peer's assignments are
// validated.
func (p *Peer) protocol() strategy.Protocol {
	if p.Cooperative {
		return strategy.ProtocolCooperative
	}
	return strategy.ProtocolEager
}

// all lists all assignors, starting with assignkit's own. The program times the
// cooperative ones. The tests compare all.
func all(java *javaLibrary) []Peer {
	return slices.Concat(ourPeers(), franzPeers(), saramaPeers(), java.peers())
}

// ownedMap copies a partition list into a map by topic.
func ownedMap(list []strategy.TopicPartitions) map[string][]int32 {
	m := make(map[string][]int32, len(list))
	for _, tp := range list {
		m[tp.Topic] = append(m[tp.Topic], tp.Partitions...)
	}
	return m
}
