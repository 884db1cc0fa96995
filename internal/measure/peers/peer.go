package main

import (
	"context"
	"encoding/binary"
	"hash/maphash"
	"log/slog"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/franzbalancer"
	"github.com/assignkit/assignkit/strategies/sticky"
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

// A Call runs the assignor once, and returns the CPU time that this took. The
// time excludes converting the result to a plan.
type Call func(ctx context.Context) (plan, time.Duration, error)

// cpuTime returns the CPU time that the process has used. Unlike the wall
// clock, it stands still while other programs have the cores.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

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

// ours names this project's library, with which all other libraries are
// compared.
const ours = "assignkit"

// ourPeers returns our eager and cooperative sticky assignors, the baselines.
func ourPeers() []Peer {
	return []Peer{ourPeer(sticky.Assignor{}), ourPeer(strategy.Cooperative(sticky.Assignor{}))}
}

// ourPeer runs an assignor through franzbalancer, so that its time covers the
// same steps as that of franz-go's balancers, and also the validation.
func ourPeer(a strategy.Assignor) Peer {
	return Peer{
		Library: ours, Assignor: a.Name(), Cooperative: strategy.ProtocolOf(a) == strategy.ProtocolCooperative,
		Prepare: func(g *strategy.Group) (Call, error) {
			// A balancer that has seen the group would take the call for the
			// second round of a rebalance.
			b, err := franzbalancer.New(a, franzbalancer.Options{Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				return nil, err
			}
			return prepareFranz(b, g, false), nil
		},
	}
}

// A plan is an assignment in most libraries' form: partitions by member and
// topic.
type plan map[string]map[string][]int32

// assignment converts the plan for [strategy.Validate]. It normalizes only
// differences that Kafka ignores: order, empty topics and omitted members. If a
// cooperative peer leaves an owned partition unassigned, that partition counts
// as withheld.
func (p plan) assignment(t *strategy.Table, protocol strategy.Protocol) strategy.Assignment {
	a := strategy.Assignment{Members: make(map[string][]strategy.TopicPartitions, len(p))}
	for i := range t.Group.Members {
		a.Members[t.Group.Members[i].ID] = nil
	}
	for id, topics := range p {
		list := make([]strategy.TopicPartitions, 0, len(topics))
		for _, topic := range slices.Sorted(maps.Keys(topics)) {
			if partitions := topics[topic]; len(partitions) > 0 {
				slices.Sort(partitions)
				list = append(list, strategy.TopicPartitions{Topic: topic, Partitions: partitions})
			}
		}
		a.Members[id] = list
	}
	if protocol == strategy.ProtocolCooperative {
		for i, owner := range t.Owners(&a) {
			if owner < 0 && t.Owner(i) != strategy.NoOwner {
				name := t.Name(i)
				a.Unassigned = append(a.Unassigned,
					strategy.Unassigned{Topic: name.Topic, Partition: name.Partition, Reason: strategy.ReasonWithheld})
			}
		}
	}
	return a
}

var seed = maphash.MakeSeed()

// digest hashes an assignment. Hashes are comparable only within one process.
func digest(a *strategy.Assignment) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	var number [4]byte
	for _, id := range slices.Sorted(maps.Keys(a.Members)) {
		h.WriteString(id)
		h.WriteByte(0)
		for _, tp := range a.Members[id] {
			h.WriteString(tp.Topic)
			h.WriteByte(0)
			for _, p := range tp.Partitions {
				binary.LittleEndian.PutUint32(number[:], uint32(p))
				h.Write(number[:])
			}
		}
	}
	return h.Sum64()
}
