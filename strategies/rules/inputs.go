package rules

import (
	"slices"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

// Inputs returns the names of the group data that the rules read; see
// [strategy.InputUser].
func (a *Assignor) Inputs() []string {
	names := solverinput.RackInputs(a.config.Locality, a.config.LeaderRacks)
	for _, name := range []string{
		strategy.InputGroupName, strategy.InputDraining, strategy.InputInstanceID, strategy.InputLabels,
		strategy.InputMemberRack, strategy.InputRacks, strategy.InputLeaderRacks, strategy.InputWeights,
	} {
		if a.reads(name) {
			names = append(names, name)
		}
	}
	if a.reads("member.host") || a.reads("group.members_with") {
		names = append(names, strategy.InputLabels)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func (a *Assignor) reads(variable string) bool {
	return slices.ContainsFunc([]*expression.Program{a.eligible, a.weight, a.capacity, a.prefer, a.together, a.limit},
		func(p *expression.Program) bool { return p != nil && p.LooksAt(variable) })
}

// Inputs reloads the file if it has changed, and calls [Assignor.Inputs].
func (f *File) Inputs() []string { return f.latest().Inputs() }
