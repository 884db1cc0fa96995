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
		strategy.InputGroupName, strategy.InputDraining, strategy.InputInstanceID,
		strategy.InputMemberRack, strategy.InputRacks, strategy.InputLeaderRacks, strategy.InputWeights,
	} {
		if a.reads(name) {
			names = append(names, name)
		}
	}

	// This variable of the group is computed from the members' data.
	if a.reads("group.racks") {
		names = append(names, strategy.InputMemberRack)
	}
	names = slices.Concat(names, a.labelInputs(), a.optionalSignals())

	// What one rule requires is not optional.
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		input, isOptional := strings.CutPrefix(name, strategy.InputOptional)
		return isOptional && slices.Contains(names, input)
	})
	slices.Sort(names)
	return slices.Compact(names)
}

// labelInputs returns the inputs for labels. One that every rule reads with a
// default is optional.
func (a *Assignor) labelInputs() (names []string) {
	add := func(input string, required bool) {
		if required {
			names = append(names, strategy.InputLabels, input)
		} else {
			names = append(names, strategy.InputOptional+input)
		}
	}

	if a.config.Host != "" {
		add(solverinput.LabelInput(a.config.Host), true)
	}
	if a.reads("member.host") || a.reads("group.hosts") {
		add(solverinput.LabelInput(hostLabel), a.requires("member", "member.host") || a.reads("group.hosts"))
	}
	if a.reads("member.labels") || a.reads("group.members_with") {
		add(strategy.InputLabels, a.requires("member", "member.labels", "group", "group.members_with"))
	}
	for _, rule := range a.programs() {
		for _, label := range rule.Entries("member.labels") {
			add(solverinput.LabelInput(label), rule.Requires("member.labels."+label))
		}
		for _, pair := range rule.Entries("group.members_with") {
			label, _, _ := strings.Cut(pair, "=")
			add(solverinput.LabelInput(label), rule.Requires("group.members_with."+pair))
		}
	}
	return names
}

// optionalSignals returns the inputs for the signals that every rule reads with
// a default.
func (a *Assignor) optionalSignals() (names []string) {
	for _, rule := range a.programs() {
		for _, signal := range slices.Concat(rule.Entries("member.signals"), rule.Entries("partition.signals")) {
			if !a.requires("member.signals."+signal, "partition.signals."+signal) {
				names = append(names, strategy.InputOptional+"signal "+signal)
			}
		}
	}
	return names
}

// requires reports whether a rule reads one of the paths without a default.
func (a *Assignor) requires(paths ...string) bool {
	return slices.ContainsFunc(a.programs(), func(p *expression.Program) bool {
		return slices.ContainsFunc(paths, p.Requires)
	})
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
