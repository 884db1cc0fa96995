package preview

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/diagnose"
	"github.com/assignkit/assignkit/internal/group/policy"
	"github.com/assignkit/assignkit/internal/optional"
	"github.com/assignkit/assignkit/strategy"
)

// IDDoubt is the doubt about an assignor for which [DependsOnIDs] is true.
const IDDoubt = "its assignment depends on the member ids of static members. Kafka gives them new ids at each " +
	"restart, which shows at the next rebalance. Use the instance id: Member.InstanceID, or member.instance in rules"

// missOdds bounds the chance that a hash picks the same member in all tries.
const missOdds = 256

// DependsOnIDs reports whether an assignor assigns g differently once its static
// members have new ids, as after a restart. It probes the whole group, because a
// policy may name any member.
func DependsOnIDs(ctx context.Context, a strategy.Assignor, g *strategy.Group) bool {
	if _, byBroker := strategy.As[BrokerAssignor](a); byBroker {
		return false // the user cannot change how the broker breaks ties
	}

	// Doubts about these groups are not about the user's.
	ctx = optional.CollectDoubts(ctx)
	g = withoutHistory(g, a)
	var variants []*strategy.Group
	for odds := 1; odds < missOdds; odds *= max(len(g.Members), 2) {
		variants = append(variants, withNewIDs(g, len(variants)))
	}
	return probeWithHooks(ctx, a, g).DiffersFromAny(g, variants...)
}

// withoutHistory returns g as it would first form. Owned partitions would hide
// what a sticky assignor prefers, and earlier user data may hold the old ids.
func withoutHistory(g *strategy.Group, a strategy.Assignor) *strategy.Group {
	provides, _ := policy.HasHooks(a)
	fresh := *g
	fresh.Members = slices.Clone(g.Members)
	for i := range fresh.Members {
		member := &fresh.Members[i]
		member.Generation = strategy.NoGeneration
		member.Owned = nil
		member.Releasing = nil
		member.Expecting = nil
		if provides {
			member.UserData = nil
		}
	}
	return &fresh
}

// withNewIDs returns g with the ids that a broker could give its static members.
// The ids keep their order, because sorting by them is harmless: real ones
// begin with the instance id.
func withNewIDs(g *strategy.Group, seed int) *strategy.Group {
	renewed := renew(g, seed, func(m *strategy.Member) string { return m.InstanceID + "-" })
	if slices.Equal(orderOfIDs(renewed), orderOfIDs(g)) {
		return renewed
	}

	// This separator sorts before every other printable character.
	return renew(g, seed, func(m *strategy.Member) string { return m.ID + " " })
}

// renew gives each static member an id that is a prefix and a UUID.
func renew(g *strategy.Group, seed int, prefix func(*strategy.Member) string) *strategy.Group {
	renewed := *g
	renewed.Members = slices.Clone(g.Members)
	for i := range renewed.Members {
		member := &renewed.Members[i]
		if member.InstanceID == "" {
			continue
		}

		sum := sha256.Sum256(fmt.Append(nil, seed, member.InstanceID))
		id := fmt.Sprintf("%s%x-%x-%x-%x-%x", prefix(member), sum[:4], sum[4:6], sum[6:8], sum[8:10], sum[10:16])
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

// probeWithHooks returns a probe of variants of the original group. Their members
// join anew, so that user data holds the ids of the variant.
func probeWithHooks(ctx context.Context, a strategy.Assignor, original *strategy.Group) diagnose.Probe {
	return func(g *strategy.Group) (strategy.Assignment, error) {
		hooks := NewHooks(g.Name, a)
		defer hooks.Close(ctx)
		hooks.configured = map[string]*strategy.Member{}
		for i := range g.Members {
			hooks.configured[g.Members[i].ID] = &original.Members[i]
		}

		exchange, err := Join(ctx, hooks, strategy.ProtocolOf(a), g)
		if err != nil {
			return strategy.Assignment{}, err
		}
		leading, err := hooks.Lead(ctx, g)
		if err != nil {
			return strategy.Assignment{}, err
		}
		probe := ProbeOf(leading, a)
		return probe(Declared(a, exchange.Group))
	}
}
