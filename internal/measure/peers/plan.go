package main

import (
	"encoding/binary"
	"hash/maphash"
	"maps"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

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
