package simulation

import (
	"encoding/json"
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// A MoveKind says why a partition moved.
type MoveKind uint8

const (
	// MoveVoluntary means that the previous owner is still in the group and
	// still subscribes to the topic.
	MoveVoluntary MoveKind = iota
	// MoveForced means that the previous owner has left or no longer subscribes
	// to the topic.
	MoveForced
)

// String returns "voluntary" or "forced".
func (k MoveKind) String() string {
	if k == MoveForced {
		return "forced"
	}
	return "voluntary"
}

// MarshalText returns the same text as String.
func (k MoveKind) MarshalText() ([]byte, error) { return []byte(k.String()), nil }

// UnmarshalText is the inverse of MarshalText.
func (k *MoveKind) UnmarshalText(text []byte) error {
	switch string(text) {
	case "voluntary":
		*k = MoveVoluntary
	case "forced":
		*k = MoveForced
	default:
		return fmt.Errorf("invalid kind %q: must be voluntary or forced", text)
	}
	return nil
}

// A Move is a partition that loses its owner in a step. It gets a new owner or
// becomes unassigned.
type Move struct {
	Topic     string
	Partition int32
	Kind      MoveKind
	From      string // the previous owner's id
	To        string // the new owner's id, or "" if unassigned
}

// MarshalJSON encodes the move, with null for an empty To.
func (m Move) MarshalJSON() ([]byte, error) {
	var to *string
	if m.To != "" {
		to = &m.To
	}

	return json.Marshal(struct {
		Topic     string   `json:"topic"`
		Partition int32    `json:"partition"`
		From      string   `json:"from"`
		To        *string  `json:"to"`
		Kind      MoveKind `json:"kind"`
	}{m.Topic, m.Partition, m.From, to, m.Kind})
}

// moves compares an assignment with the previous owners, including members that
// have left. The returned moves reuse the buffer, and are sorted by topic and
// partition. The second result counts the assigned partitions that had no
// owner.
func moves(
	table *strategy.Table, gone []strategy.Member, assignment *strategy.Assignment, buffer []Move,
) (moved []Move, placed int) {
	goneOwners := owners(table, gone)
	moved = buffer[:0]
	after := table.Owners(assignment)

	// The table numbers the partitions consecutively, topic after topic. A
	// negative owner means that there is none.
	index := 0
	for topicIndex := range table.Group.Topics {
		topic := &table.Group.Topics[topicIndex]
		for partition := range topic.Partitions {
			oldOwner, newOwner := table.Owner(index), int(after[index])
			move := Move{Topic: topic.Name, Partition: partition, Kind: MoveForced}
			if newOwner >= 0 {
				move.To = table.Group.Members[newOwner].ID
			}

			switch {
			case oldOwner >= 0 && oldOwner != newOwner:
				move.From = table.Group.Members[oldOwner].ID
				// A keeper is an owner that still subscribes to the topic.
				if table.Keeper(index) >= 0 {
					move.Kind = MoveVoluntary
				}
				moved = append(moved, move)
			case oldOwner >= 0:
				// The partition stays with its owner.
			case goneOwners != nil && goneOwners[index] != 0:
				// The table has no owner, because that member has left.
				move.From = gone[goneOwners[index]-1].ID
				moved = append(moved, move)
			case newOwner >= 0:
				placed++
			}
			index++
		}
	}

	return moved, placed
}

// owners returns one entry per partition. The entry is the claiming member's
// index plus 1, or 0 if no member claims the partition.
func owners(table *strategy.Table, members []strategy.Member) []int32 {
	if len(members) == 0 {
		return nil
	}

	owner := make([]int32, table.Len())
	for member := range members {
		for _, tp := range members[member].Owned {
			// A stale claim may name a topic or partition that does not exist.
			topic, ok := table.Topic(tp.Topic)
			if !ok {
				continue
			}

			base := table.Base(topic)
			count := table.Group.Topics[topic].Partitions
			for _, p := range tp.Partitions {
				if p >= 0 && p < count {
					owner[base+int(p)] = int32(member) + 1
				}
			}
		}
	}
	return owner
}
