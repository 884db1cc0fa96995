package simulation

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/expression"
)

// maxShown limits how many members and owner() results a failure message lists.
const maxShown = 5

// describe formats the values of the variables that an expression uses.
func (v *variables) describe(program *expression.Program) string {
	var parts []string
	add := func(name string, value any) {
		if program.LooksAt(name) {
			parts = append(parts, name+" is "+formatValue(value))
		}
	}

	// The fields with an expr tag are the variables. The two lists can be long,
	// so they are summarized.
	for field, value := range reflect.ValueOf(v).Elem().Fields() {
		name := field.Tag.Get("expr")
		switch {
		case name == "":
		case name == "members":
			if program.LooksAt(name) {
				parts = append(parts, v.describeMembers())
			}
		case name == "partitions":
			if program.LooksAt(name) {
				parts = append(parts, v.describePartitions())
			}
		case value.Kind() == reflect.Struct:
			for inner, innerValue := range value.Fields() {
				add(name+"."+inner.Tag.Get("expr"), innerValue.Interface())
			}
		default:
			add(name, value.Interface())
		}
	}

	// Add the results of the calls to owner, each once.
	asked := slices.Sorted(slices.Values(v.asked))
	parts = append(parts, slices.Compact(asked)...)

	return oneLine(strings.Join(parts, ", ")) + v.policyHint(program)
}

// policyHint returns a hint if the expression reads a figure such as regret,
// and the strategy's own figure, policy.regret, is lower. Otherwise it returns
// "".
func (v *variables) policyHint(program *expression.Program) string {
	const hint = "; tables show the strategy's own figure, policy.%s, which is %s"
	switch {
	case program.LooksAt("regret") && v.Regret > v.Policy.Regret:
		return fmt.Sprintf(hint, "regret", formatValue(v.Policy.Regret))
	case program.LooksAt("regret_ratio") && v.RegretRatio > v.Policy.RegretRatio:
		return fmt.Sprintf(hint, "regret_ratio", formatValue(v.Policy.RegretRatio))
	case (program.LooksAt("excess") || program.LooksAt("moved.excess")) && v.Excess > v.Policy.Excess:
		return fmt.Sprintf(hint, "excess", formatValue(v.Policy.Excess))
	}
	return ""
}

// formatValue formats a variable's value for a failure message.
func formatValue(value any) string {
	switch x := value.(type) {
	case float64:
		return strconv.FormatFloat(x, 'g', -1, 64)
	case string:
		return strconv.Quote(clip(x))
	}
	return fmt.Sprint(value)
}

// describeMembers describes the most loaded members.
func (v *variables) describeMembers() string {
	if len(v.Members) == 0 {
		return "members is empty"
	}

	byLoad := slices.Clone(v.Members)
	slices.SortStableFunc(byLoad, func(a, b memberVariable) int {
		return cmp.Or(cmp.Compare(b.Load, a.Load), b.Partitions-a.Partitions)
	})

	var parts []string
	for _, member := range byLoad[:min(len(byLoad), maxShown)] {
		text := clip(member.ID) + " has load " + formatValue(member.Load)
		if float64(member.Partitions) != member.Load {
			text += fmt.Sprintf(" with %d partitions", member.Partitions)
		}
		parts = append(parts, text)
	}
	if more := len(byLoad) - maxShown; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more have no larger load", more))
	}

	text := fmt.Sprintf("members has %d entries (%s)", len(byLoad), strings.Join(parts, ", "))
	if m, fails := v.counterexample.(memberVariable); fails {
		return fmt.Sprintf("it fails first for member %s; %s", formatValue(m.ID), text)
	}
	return text
}

// noteCounterexample records the element that made "all" or "none" false.
func noteCounterexample(env, element any) { env.(*variables).counterexample = element }

// describePartitions names the partition that failed the assertion, or else
// counts the partitions.
func (v *variables) describePartitions() string {
	switch partition, fails := v.counterexample.(partitionVariable); {
	case fails && partition.Owner == "":
		return fmt.Sprintf("it fails first for %s:%d, which is unassigned", clip(partition.Topic), partition.Number)
	case fails:
		return fmt.Sprintf("it fails first for %s:%d, whose owner is %s",
			clip(partition.Topic), partition.Number, formatValue(partition.Owner))
	}
	return fmt.Sprintf("partitions has %d entries, %d of them unassigned", len(v.Partitions), v.Unassigned)
}
