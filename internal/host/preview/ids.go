package preview

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// IDDoubt is the doubt about an assignor for which [DependsOnIDs] is true.
const IDDoubt = "its assignment depends on the member ids of static members. Kafka gives them new ids at each " +
	"restart, which shows at the next rebalance. Use the instance id: Member.InstanceID, or member.instance in rules"

// DependsOnIDs reports whether an assignor assigns g differently once its
// static members have new ids, as after a restart. It probes the whole group,
// because a policy may name any member.
func DependsOnIDs(ctx context.Context, a strategy.Assignor, g *strategy.Group) bool {
	if describe.RunsOnBroker(a) {
		return false // the user cannot change how the broker breaks ties
	}

	// Discard the doubts, which would go into the preview's report: a hook that
	// fails for these made-up groups says nothing about the user's.
	ctx, _ = call.CollectDoubts(ctx)
	g = withoutHistory(g, a)
	return probeWithHooks(ctx, a, g).DiffersFromAny(g, diagnose.Restarts(g)...)
}

// withoutHistory returns g as it would first form. Owned partitions would hide
// what a sticky assignor prefers, and earlier user data may hold the old ids.
func withoutHistory(g *strategy.Group, a strategy.Assignor) *strategy.Group {
	provides, _ := describe.HasHooks(a)
	fresh := *g
	fresh.Members = slices.Clone(g.Members)
	for i := range fresh.Members {
		member := &fresh.Members[i]
		member.Generation = strategy.NoGeneration
		member.Owned = nil
		member.Releasing = nil
		member.Expecting = nil
		// Without the hook, the data is the scenario's, and nothing would
		// replace it.
		if provides {
			member.UserData = nil
		}
	}
	return &fresh
}

// probeWithHooks returns a function that runs the assignor on a variant of the
// original group, which must have its members in the same order. Each run has
// new hooks, and its members join anew, so that user data holds the ids of the
// variant.
func probeWithHooks(ctx context.Context, a strategy.Assignor, original *strategy.Group) diagnose.Probe {
	return func(g *strategy.Group) (strategy.Assignment, error) {
		hooks := NewHooks(g.Name, a)
		defer hooks.Close(ctx)

		// A factory may configure a member's instance of the assignor by its id.
		// So it gets the original member, and the configuration stays the same.
		hooks.configured = map[string]*strategy.Member{}
		for i := range g.Members {
			hooks.configured[g.Members[i].ID] = &original.Members[i]
		}

		exchange, err := Join(ctx, hooks, strategy.ProtocolOf(a), g)
		if err != nil {
			return strategy.Assignment{}, err
		}
		leading, err := hooks.Lead(ctx, g) // selects the leader's instance for Assign
		if err != nil {
			return strategy.Assignment{}, err
		}
		probe := ProbeOf(leading, a)
		return probe(Declared(a, exchange.Group)) // with only the signals that a live leader measures
	}
}
