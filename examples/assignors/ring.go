package assignors

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// Ring assigns by consistent hashing.
type Ring struct{}

// Name returns the protocol name.
func (Ring) Name() string { return "cooperative-ring" }

// Protocol is that of [strategy.Choose].
func (Ring) Protocol() strategy.Protocol { return strategy.ProtocolCooperative }

// Assign builds the ring once for the whole group.
func (Ring) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	ring := newRing(g.Members)
	return strategy.Choose("ring", ring.choose).Assign(ctx, g)
}

// A ring has points for each member, sorted by hash.
type ring []point

type point struct {
	hash   uint64
	member string
}

func hash(name string, number int32) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s:%d", name, number))
	return binary.BigEndian.Uint64(sum[:])
}

func newRing(members []strategy.Member) ring {
	var r ring
	for _, m := range members {
		for n := range int32(100) {
			r = append(r, point{hash(cmp.Or(m.InstanceID, m.ID), n), m.ID})
		}
	}
	slices.SortFunc(r, func(a, b point) int {
		return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.member, b.member))
	})
	return r
}

// choose returns the first of c.Members after the partition's place on the ring.
func (r ring) choose(c strategy.Choice) *strategy.Member {
	at, _ := slices.BinarySearchFunc(r, hash(c.Topic, c.Partition), func(p point, h uint64) int {
		return cmp.Compare(p.hash, h)
	})
	for ; ; at++ {
		k := slices.IndexFunc(c.Members, func(m *strategy.Member) bool { return m.ID == r[at%len(r)].member })
		if k >= 0 {
			return c.Members[k]
		}
	}
}
