// Package brokerassign models the two assignors that a Kafka 4.4 broker runs
// for groups of the consumer protocol (KIP-848), so that previews of such
// groups show what the broker will do.
package brokerassign

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/call"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategy"
)

// Range is the broker's range assignor. It divides each topic as the Java
// client's range assignor does, but ignores racks.
type Range struct{}

// Name returns the value of group.remote.assignor that selects this assignor.
func (Range) Name() string { return "range" }

// HostTraits implements [call.Describer].
func (Range) HostTraits() call.Traits { return call.Traits{RunsOnBroker: true} }

// Balance says that the assignor balances partition counts.
func (a Range) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: a.Name()}, nil
}

// Assign returns the assignment that the broker computes.
func (Range) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	rackless := *g
	rackless.Members = slices.Clone(g.Members)
	for i := range rackless.Members {
		rackless.Members[i].Rack = ""
	}
	return rangeassign.Assignor{Even: true}.Assign(ctx, &rackless)
}
