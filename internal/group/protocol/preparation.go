package protocol

import (
	"encoding/binary"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Preparation is a member's progress in warming up for incoming partitions. It
// is encoded only if Known is set.
type Preparation struct {
	Known   bool // the member supports [Postponed]
	Enabled bool // the member wants to prepare its incoming partitions
	// Running and Done are the partitions that the member is preparing and has
	// prepared.
	Running, Done []strategy.TopicPartitions
}

// AllHandOver reports whether every member takes part in hand-overs, and
// supports [Postponed].
func (j *Join) AllHandOver() bool {
	return !slices.ContainsFunc(j.Preparations, func(p Preparation) bool { return !p.Known })
}

// Postponed notifies a member that the leader is delaying some partition moves
// until the new owners have prepared. A rebalance follows when a new owner is
// ready.
type Postponed struct {
	Outgoing bool                       // a postponed move will take a partition from the member
	Incoming []strategy.TopicPartitions // partitions that the member should prepare
}

// encodePreparation encodes u.Preparation and u.Postponed as tagged user data
// items.
func (u *UserData) encodePreparation() (b []byte, err error) {
	if p := u.Preparation; p.Known {
		b, err = appendFlagAndLists(b, tagPreparation, p.Enabled, p.Running, p.Done)
	}
	if p := u.Postponed; p != nil && err == nil {
		b, err = appendFlagAndLists(b, tagPostponed, p.Outgoing, p.Incoming)
	}
	return b, err
}

func appendFlagAndLists(b []byte, tag byte, is bool, lists ...[]strategy.TopicPartitions) ([]byte, error) {
	value := []byte{flag(is)}
	for _, list := range lists {
		_, topics, err := sizePartitions(list)
		if err != nil {
			return nil, err
		}
		value = appendPartitions(value, list, topics)
	}
	return append(binary.BigEndian.AppendUint32(append(b, tag), uint32(len(value))), value...), nil
}

func (r *reader) preparation(p *pool) Preparation {
	enabled := r.int8("preparation")&1 != 0
	running := r.partitions("preparation", p)
	return Preparation{Known: true, Enabled: enabled, Running: running, Done: r.partitions("preparation", p)}
}

func (r *reader) postponed(p *pool) *Postponed {
	outgoing := r.int8("postponed")&1 != 0
	return &Postponed{Outgoing: outgoing, Incoming: r.partitions("postponed", p)}
}
