package source

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// The range and roundrobin assignors order members by ID. Members added with
// --join N have no real IDs yet, so the number of moves depends on where their
// IDs will sort.

// placed wraps range or roundrobin, so that members added with --join N sort at
// a given position.
type placed struct {
	strategy.Assignor
	named    map[string]bool // IDs of the members that the input names explicitly
	position int             // how many named members sort before the new members
}

// PlaceJoiners wraps an assignor so that members added with --join N sort at
// the given position. It returns nil if their position does not matter.
func PlaceJoiners(a strategy.Assignor, s *simulation.Scenario, position int) strategy.Assignor {
	p := placed{Assignor: a, named: map[string]bool{}, position: position}
	if wrapped, ok := a.(placed); ok {
		p.Assignor = wrapped.Assignor
	}
	members, unnamed := slices.Clone(s.Group.Members), false
	for _, e := range s.Events {
		if join, ok := e.(simulation.Join); ok {
			members, unnamed = append(members, join.Members...), unnamed || join.Count > 0
		}
	}
	if !unnamed || p.Name() != "range" && p.Name() != "roundrobin" {
		return nil
	}
	for i := range members {
		p.named[members[i].ID] = true
	}
	return p
}

// JoinersLast returns the model of a real group's strategy as previews run it:
// members added with --join N sort last.
func (s *Case) JoinersLast(model strategy.Assignor) strategy.Assignor {
	last := PlaceJoiners(model, &s.Scenario, len(s.Scenario.Group.Members))
	if last == nil {
		return model
	}
	return last
}

// Balance says that the assignor balances partition counts.
func (p placed) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: p.Name()}, nil
}

// Assign runs the wrapped assignor on the reordered group.
func (p placed) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return p.Assignor.Assign(ctx, p.reorder(g))
}

// Explain gives the wrapped assignor's reasons for the reordered group.
func (p placed) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return strategy.Explain(ctx, p.Assignor, p.reorder(g), answer, of)
}

// reorder returns the group with instance IDs that sort in the required order.
func (p placed) reorder(g *strategy.Group) *strategy.Group {
	var named, joiners []strategy.Member
	for _, m := range g.Canonical().Members {
		// A simulated deploy appends a suffix such as ~2 to member IDs.
		if original, _, _ := strings.Cut(m.ID, "~"); p.named[m.ID] || p.named[original] {
			named = append(named, m)
		} else {
			joiners = append(joiners, m)
		}
	}
	ordered := strategy.Group{Topics: g.Topics, Members: slices.Insert(named, min(p.position, len(named)), joiners...)}
	for i := range ordered.Members {
		ordered.Members[i].InstanceID = fmt.Sprintf("%07d", i)
	}
	return &ordered
}
