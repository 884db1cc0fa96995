package simulate

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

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
	if err != nil || source.PlaceJoiners(c.assignor, s, 0) == nil {
		return "", err
	}
	members := len(s.Group.Members)
	gaps := min(members, 64, int(budget/max(size, 1))+1)
	var moves []int
	for i := range gaps + 1 {
		r, err := simulation.Run(ctx, s, c.spec, source.PlaceJoiners(c.assignor, s, i*members/gaps))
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
