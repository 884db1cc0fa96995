package protocol

import (
	"encoding/binary"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Sibling is the last assignment of one of the eager members that share a
// strategy in Sarama. The strategy is not told which of them is joining. So all
// send the same list, from which the leader picks each one's entry.
type Sibling struct {
	Member     string // "" if unknown
	Generation int32
	Partitions []strategy.TopicPartitions
}

// encodeSiblings returns the item of [UserData.Siblings], or nil.
func (u *UserData) encodeSiblings() ([]byte, error) {
	if len(u.Siblings) == 0 {
		return nil, nil
	}

	var value []byte
	for _, s := range u.Siblings {
		if err := checkLabel("member", s.Member); err != nil {
			return nil, err
		}
		_, topics, err := sizePartitions(s.Partitions)
		if err != nil {
			return nil, err
		}

		value = appendText(value, s.Member)
		value = binary.BigEndian.AppendUint32(value, uint32(s.Generation))
		value = appendPartitions(value, s.Partitions, topics)
	}
	return appendBytes([]byte{tagSiblings}, value), nil
}

// siblings reads entries to the end of the data.
func (r *reader) siblings(shared *pool) (list []Sibling) {
	for r.left() > 0 && r.err == nil {
		s := Sibling{Member: r.labelValue("sibling")}
		s.Generation = r.int32("sibling")
		s.Partitions = r.partitions("sibling", shared)
		list = append(list, s)
	}
	return list
}

// A siblingPicker gives each entry of [UserData.Siblings] to one member.
type siblingPicker struct {
	members []JoinMember
	present map[string]bool
	taken   map[siblingKey]bool
}

// A siblingKey identifies an entry, as a partition has one owner in a
// generation.
type siblingKey struct {
	generation int32
	first      strategy.TopicPartition
}

// pick returns a member's last assignment, or nil. That is the entry with its
// id, or else the first that no other member can claim.
func (p *siblingPicker) pick(member string, list []Sibling) *Previous {
	if p.present == nil {
		p.present = map[string]bool{}
		p.taken = map[siblingKey]bool{}
		for _, m := range p.members {
			p.present[m.ID] = true
		}
	}

	own := slices.IndexFunc(list, func(s Sibling) bool { return s.Member == member })
	if own >= 0 {
		return &Previous{Generation: list[own].Generation, Partitions: list[own].Partitions}
	}

	for _, s := range list {
		if p.present[s.Member] || len(s.Partitions) == 0 || len(s.Partitions[0].Partitions) == 0 {
			continue
		}

		first := strategy.TopicPartition{Topic: s.Partitions[0].Topic, Partition: s.Partitions[0].Partitions[0]}
		key := siblingKey{generation: s.Generation, first: first}
		if !p.taken[key] {
			p.taken[key] = true
			return &Previous{Generation: s.Generation, Partitions: s.Partitions}
		}
	}
	return nil
}
