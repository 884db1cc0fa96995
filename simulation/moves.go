package simulation

import (
	"encoding/json"
	"fmt"
	"slices"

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
func moves(t *strategy.Table, gone []strategy.Member, a *strategy.Assignment, buffer []Move) (moved []Move, placed int) {
	left := owners(t, gone)
	moved = buffer[:0]
	after := t.Owners(a)
	i := 0
	for n := range t.Group.Topics {
		topic := &t.Group.Topics[n]
		for p := range topic.Partitions {
			was, now := t.Owner(i), int(after[i])
			m := Move{Topic: topic.Name, Partition: p, Kind: MoveForced}
			if now >= 0 {
				m.To = t.Group.Members[now].ID
			}
			switch {
			case was >= 0 && was != now:
				m.From = t.Group.Members[was].ID
				if t.Keeper(i) >= 0 {
					m.Kind = MoveVoluntary
				}
				moved = append(moved, m)
			case was >= 0:
			case left != nil && left[i] != 0:
				m.From = gone[left[i]-1].ID
				moved = append(moved, m)
			case now >= 0:
				placed++
			}
			i++
		}
	}
	return moved, placed
}

// owners returns one entry per partition. The entry is the claiming member's
// index plus 1, or 0 if no member claims the partition.
func owners(t *strategy.Table, members []strategy.Member) []int32 {
	if len(members) == 0 {
		return nil
	}
	owner := make([]int32, t.Len())
	for m := range members {
		for _, tp := range members[m].Owned {
			n, ok := t.Topic(tp.Topic)
			if !ok {
				continue
			}
			base, count := t.Base(n), t.Group.Topics[n].Partitions
			for _, p := range tp.Partitions {
				if p >= 0 && p < count {
					owner[base+int(p)] = int32(m) + 1
				}
			}
		}
	}
	return owner
}

// retain returns a copy of the list of moves, because the list's buffer will be
// reused.
func retain(moved []Move) []Move {
	if len(moved) == 0 {
		return nil
	}
	return slices.Clone(moved)
}
