package rules

import (
	"context"
	"reflect"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategies/internal/loadplan"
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
	all := []*expression.Program{
		a.eligible, a.weight, a.capacity, a.prefer, a.together, a.limit, a.spread, a.allowUnread,
	}
	return slices.DeleteFunc(all, func(p *expression.Program) bool { return p == nil })
}

func (a *Assignor) reads(variable string) bool {
	return slices.ContainsFunc(a.programs(), func(p *expression.Program) bool { return p.LooksAt(variable) })
}

// Inputs reloads the file if it has changed, and calls [Assignor.Inputs].
func (f *File) Inputs() []string { return f.latest().Inputs() }

// Signals returns the signals that the rules use; see [strategy.SignalUser]. It
// detects partition.lag, partition.rate, partition.active, member.uptime and
// group.uptime. It also detects entries of partition.signals and member.signals
// with literal names. A signal with a computed name is not detected, so it is
// available only if something else requests it.
func (a *Assignor) Signals() []string {
	var names []string
	if a.config.ByLoad {
		names = loadplan.Signals()
	}

	for _, rule := range a.programs() {
		for _, variable := range []struct{ path, signal string }{
			{"partition.lag", strategy.SignalLag},
			{"partition.rate", strategy.SignalRate},
			{"partition.active", strategy.SignalActive},
			{"member.uptime", strategy.SignalUptime},
			{"group.uptime", strategy.SignalUptime},
		} {
			if rule.LooksAt(variable.path) {
				names = append(names, variable.signal)
			}
		}
		names = append(names, rule.Entries("partition.signals")...)
		names = append(names, rule.Entries("member.signals")...)
	}

	slices.Sort(names)
	return slices.Compact(names)
}

// Signals reloads the file if it has changed, and calls [Assignor.Signals].
func (f *File) Signals() []string { return f.latest().Signals() }

var (
	_ strategy.SignalUser = (*Assignor)(nil)
	_ strategy.SignalUser = (*File)(nil)
)

// needsSignal implements [call.Traits.NeedsSignal].
func (a *Assignor) needsSignal(signal string) bool {
	return slices.ContainsFunc(a.programs(), func(p *expression.Program) bool { return p.FailsWithout(signal) })
}

// lacksSignal implements [call.Traits.LacksSignal]. It evaluates the rules,
// because they may read the signal for only some topics or members.
func (a *Assignor) lacksSignal(ctx context.Context, group any, signal string) bool {
	table, err := strategy.Tabulate(group.(*strategy.Group))
	if err != nil {
		return true
	}
	r := newRun(ctx, a, table)
	defer r.evaluator.Close()
	r.lenient = true
	_, err = r.problem(r.eligibility, r.units, r.limits, r.spreadClasses)

	// The remaining rules do not fail without a signal.
	readsAsZero := func(rule *expression.Program) bool {
		return rule != nil && (rule.Needs("member.signals."+signal) || rule.Needs("partition.signals."+signal))
	}
	return err != nil || r.evaluator.Unmeasured[signal] || readsAsZero(a.capacity) || readsAsZero(a.prefer) ||
		a.weight != nil && slices.Contains(r.unmeasured(), signal)
}

// isSignal reports whether a field or map entry is a signal that a constraint
// must not guess. partition.active and the uptimes are left out: they are
// defined for a partition or member that reports nothing. So is partition.rate,
// which takes two measurements, and which every new leader would lack.
func isSignal(holder reflect.Type, field string) bool {
	return holder == reflect.TypeFor[map[string]float64]() ||
		holder == reflect.TypeFor[*partitionVariables]() && field == "lag"
}

// missing reports whether a field of an expression variable is unknown, and
// therefore holds only a default value. Such a field evaluates to nil on the
// left of the ?? operator and in a comparison with nil.
func missing(env, variable any, field string) bool {
	switch v := variable.(type) {
	case *memberVariables:
		return v.missing(field)
	case *partitionVariables:
		// Every environment embeds base, which has this method.
		topic := env.(interface{ currentTopic() *strategy.Topic }).currentTopic()
		return v.missing(field, topic)
	case *groupVariables:
		return field == "uptime" && v.Uptime == 0
	}
	return false
}

func (b *base) currentTopic() *strategy.Topic { return b.topic }

func (v *memberVariables) missing(field string) bool {
	return field == "instance" && v.Instance == "" || field == "host" && v.Host == "" ||
		field == "rack" && v.Rack == "" || field == "uptime" && v.Uptime == 0
}

func (v *partitionVariables) missing(field string, topic *strategy.Topic) bool {
	switch field {
	case "racks":
		return len(v.Racks) == 0
	case "leader_rack":
		return v.LeaderRack == ""
	case "weight":
		return len(topic.Weights) == 0
	case strategy.SignalLag:
		// The weight stands in for a lag that is not measured.
		return len(topic.Signals[field]) == 0 && len(topic.Weights) == 0
	case strategy.SignalRate, strategy.SignalActive:
		return len(topic.Signals[field]) == 0
	}
	return false
}
