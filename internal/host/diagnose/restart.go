package diagnose

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// An assignor that hashes member ids may pick the same member in every variant
// by chance. Restarts makes enough variants to keep that chance to one in
// missOdds.
const missOdds = 256

// Restarts returns variants of g in which the static members have new ids, as
// Kafka gives them at each restart.
func Restarts(g *strategy.Group) []*strategy.Group {
	var variants []*strategy.Group
	for odds := 1; odds < missOdds; odds *= max(len(g.Members), 2) {
		variants = append(variants, withNewIDs(g, len(variants)))
	}
	return variants
}

// withNewIDs returns g with the ids that a broker could give its static
// members. The ids keep their order, so that an assignor that only sorts by
// them is not blamed. Real ones begin with the instance id, and so keep their
// order too.
func withNewIDs(g *strategy.Group, seed int) *strategy.Group {
	renewed := renew(g, seed, func(m *strategy.Member) string { return m.InstanceID + "-" })
	if slices.Equal(orderOfIDs(renewed), orderOfIDs(g)) {
		return renewed
	}

	// g's ids sort otherwise than its instance ids, so they become the prefix.
	// The space sorts before every other printable character, which keeps their
	// order.
	return renew(g, seed, func(m *strategy.Member) string { return m.ID + " " })
}

// renew returns a copy of g in which each static member's id is a prefix and a
// UUID, as a broker forms it. The UUID depends only on the seed and the
// instance id, so that a probe is repeatable.
func renew(g *strategy.Group, seed int, prefix func(*strategy.Member) string) *strategy.Group {
	renewed := *g
	renewed.Members = slices.Clone(g.Members)
	for i := range renewed.Members {
		member := &renewed.Members[i]
		if member.InstanceID == "" {
			continue
		}

		random := rand.New(rand.NewPCG(uint64(seed), uint64(crc32.ChecksumIEEE([]byte(member.InstanceID)))))
		id := fmt.Sprintf("%s%08x-%04x-%04x-%04x-%012x", prefix(member),
			random.Uint32(), random.IntN(1<<16), random.IntN(1<<16), random.IntN(1<<16), random.Int64N(1<<48))
		if member.ID == g.Leader {
			renewed.Leader = id
		}
		member.ID = id
	}
	return &renewed
}

// orderOfIDs returns the indexes of the members, sorted by member id.
func orderOfIDs(g *strategy.Group) []int {
	order := make([]int, len(g.Members))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Compare(g.Members[a].ID, g.Members[b].ID) })
	return order
}
