package simulation

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/internal/expression"
)

// maxShown limits how many members and owner() results a failure message lists.
const maxShown = 5

// words formats the values of the variables that expression p uses.
func (v *variables) words(p *expression.Program) string {
	var parts []string
	add := func(name string, value any) {
		if p.LooksAt(name) {
			parts = append(parts, name+" is "+shown(value))
		}
	}
	all := reflect.ValueOf(v).Elem()
	for i := range all.NumField() {
		field := all.Type().Field(i)
		name := field.Tag.Get("expr")
		switch value := all.Field(i); {
		case name == "":
		case name == "members":
			if p.LooksAt(name) {
				parts = append(parts, v.membersInWords())
			}
		case name == "partitions":
			if p.LooksAt(name) {
				parts = append(parts, v.partitionsInWords())
			}
		case value.Kind() == reflect.Struct:
			for k := range value.NumField() {
				add(name+"."+value.Type().Field(k).Tag.Get("expr"), value.Field(k).Interface())
			}
		default:
			add(name, value.Interface())
		}
	}
	asked := slices.Clone(v.asked)
	slices.Sort(asked)
	return oneLine(strings.Join(append(parts, slices.Compact(asked)...), ", ")) + v.policyHint(p)
}

// policyHint points to the strategy's own figure, if p reads a plain one that is
// higher.
func (v *variables) policyHint(p *expression.Program) string {
	const hint = "; tables show the strategy's own figure, policy.%s, which is %s"
	switch {
	case p.LooksAt("regret") && v.Regret > v.Policy.Regret:
		return fmt.Sprintf(hint, "regret", shown(v.Policy.Regret))
	case p.LooksAt("regret_ratio") && v.RegretRatio > v.Policy.RegretRatio:
		return fmt.Sprintf(hint, "regret_ratio", shown(v.Policy.RegretRatio))
	case (p.LooksAt("excess") || p.LooksAt("moved.excess")) && v.Excess > v.Policy.Excess:
		return fmt.Sprintf(hint, "excess", shown(v.Policy.Excess))
	}
	return ""
}

func shown(value any) string {
	switch x := value.(type) {
	case float64:
		return strconv.FormatFloat(x, 'g', -1, 64)
	case string:
		return strconv.Quote(clip(x))
	}
	return fmt.Sprint(value)
}

// membersInWords describes the most loaded members.
func (v *variables) membersInWords() string {
	if len(v.Members) == 0 {
		return "members is empty"
	}
	list := slices.Clone(v.Members)
	slices.SortStableFunc(list, func(a, b memberVariable) int {
		switch {
		case a.Load > b.Load:
			return -1
		case a.Load < b.Load:
			return 1
		}
		return b.Partitions - a.Partitions
	})
	var parts []string
	for _, m := range list[:min(len(list), maxShown)] {
		text := clip(m.ID) + " has load " + shown(m.Load)
		if float64(m.Partitions) != m.Load {
			text += fmt.Sprintf(" with %d partitions", m.Partitions)
		}
		parts = append(parts, text)
	}
	if more := len(list) - maxShown; more > 0 {
		parts = append(parts, fmt.Sprintf("%d more have no larger load", more))
	}
	text := fmt.Sprintf("members has %d entries (%s)", len(list), strings.Join(parts, ", "))
	if m, fails := v.counterexample.(memberVariable); fails {
		return fmt.Sprintf("it fails first for member %s; %s", shown(m.ID), text)
	}
	return text
}

func noteCounterexample(env, element any) { env.(*variables).counterexample = element }

func (v *variables) partitionsInWords() string {
	switch p, fails := v.counterexample.(partitionVariable); {
	case fails && p.Owner == "":
		return fmt.Sprintf("it fails first for %s:%d, which is unassigned", clip(p.Topic), p.Number)
	case fails:
		return fmt.Sprintf("it fails first for %s:%d, whose owner is %s", clip(p.Topic), p.Number, shown(p.Owner))
	}
	return fmt.Sprintf("partitions has %d entries, %d of them unassigned", len(v.Partitions), v.Unassigned)
}
