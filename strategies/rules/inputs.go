package rules

import (
	"slices"
	"strings"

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

	// These variables of the group are computed from the members' data.
	if a.reads("group.racks") {
		names = append(names, strategy.InputMemberRack)
	}
	if a.reads("group.members_with") {
		names = append(names, strategy.InputLabels)
	}
	for _, label := range a.labels() {
		names = append(names, strategy.InputLabels, solverinput.LabelInput(label))
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// labels returns the labels that the rules read by a literal name.
func (a *Assignor) labels() (names []string) {
	if a.config.Host != "" {
		names = append(names, a.config.Host)
	}
	if a.reads("member.host") || a.reads("group.hosts") {
		names = append(names, hostLabel)
	}
	for _, rule := range a.programs() {
		names = append(names, rule.Entries("member.labels")...)
		for _, pair := range rule.Entries("group.members_with") {
			name, _, _ := strings.Cut(pair, "=")
			names = append(names, name)
		}
	}
	return names
}

// programs returns the rules that are set.
func (a *Assignor) programs() []*expression.Program {
	all := []*expression.Program{a.eligible, a.weight, a.capacity, a.prefer, a.together, a.limit, a.allowUnread}
	return slices.DeleteFunc(all, func(p *expression.Program) bool { return p == nil })
}

func (a *Assignor) reads(variable string) bool {
	return slices.ContainsFunc(a.programs(), func(p *expression.Program) bool { return p.LooksAt(variable) })
}

// Inputs reloads the file if it has changed, and calls [Assignor.Inputs].
func (f *File) Inputs() []string { return f.latest().Inputs() }
