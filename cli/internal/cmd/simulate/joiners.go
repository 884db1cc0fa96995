package simulate

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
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

// placeJoiners wraps c's assignor so that members added with --join N sort at
// the given position. It returns nil if their position does not matter.
func placeJoiners(c *candidate, s *simulation.Scenario, position int) strategy.Assignor {
	p := placed{Assignor: c.assignor, named: map[string]bool{}, position: position}
	if wrapped, ok := c.assignor.(placed); ok {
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

// Balance says that the assignor balances partition counts.
func (p placed) Balance(context.Context, *strategy.Table) (strategy.Balance, error) {
	return strategy.Balance{Assignor: p.Name()}, nil
}

// Assign runs the wrapped assignor with temporary member IDs that sort in the
// required order.
func (p placed) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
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
	ids := map[string]string{}
	for i := range ordered.Members {
		m, id := &ordered.Members[i], fmt.Sprintf("%07d", i)
		ids[id] = m.ID
		m.ID = id
		m.InstanceID = ""
	}
	a, err := p.Assignor.Assign(ctx, &ordered)
	members := make(map[string][]strategy.TopicPartitions, len(a.Members))
	for id, partitions := range a.Members {
		members[ids[id]] = partitions
	}
	a.Members = members
	return a, err
}

// joinerNote returns a note on how the number of moves depends on where the new
// members' IDs sort. It returns "" if the order makes no difference.
func joinerNote(ctx context.Context, c *candidate, of *source.Case) (string, error) {
	s := &of.Scenario
	random := of.Origin.BrokerAssigned && s.Group.Members[0].InstanceID == ""
	named := slices.ContainsFunc(s.Events, func(e simulation.Event) bool {
		join, _ := e.(simulation.Join)
		_, deploy := e.(simulation.Deploy)
		return deploy || len(join.Members) > 0
	})
	if random && named && c.assignor.Name() == "range" {
		return "Under KIP-848 new members get random ids, and range orders members by id. " +
			"Expect these loads, but other owners and another number of moves.", nil
	}
	const budget = 200_000 // limit on the work of all trial simulations, measured as partitions times steps
	size, err := s.Size()
	if err != nil || placeJoiners(c, s, 0) == nil {
		return "", err
	}
	members := len(s.Group.Members)
	gaps := min(members, 64, int(budget/max(size, 1))+1)
	var moves []int
	for i := range gaps + 1 {
		r, err := simulation.Run(ctx, s, c.spec, placeJoiners(c, s, i*members/gaps))
		if err != nil {
			return "", err
		}
		total := report.Sum(r.Steps[1:])
		moves = append(moves, total.Moves())
	}
	if slices.Min(moves) == slices.Max(moves) {
		return "", nil
	}
	note := fmt.Sprintf("%s orders members by id. Depending on where the new ids sort, about %d to %d partitions move.",
		output.Clean(c.spec), slices.Min(moves), slices.Max(moves))
	if !of.Origin.BrokerAssigned {
		note += " If you know the new client ids, give them to --join."
	}
	return note, nil
}
