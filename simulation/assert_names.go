package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategy"
)

// A nameIndex holds the values that fields have in any step of a result.
type nameIndex struct {
	result *Result
	values map[string][]string // by [expression.Literal.Field]; sorted, and filled on demand
}

// checkNames returns why each assertion is vacuous, or "", and the doubts about the
// names in all.
func checkNames(r *Result, assertions []*Assertion) (vacuous, doubts []string) {
	index := nameIndex{r, map[string][]string{}}
	for _, a := range assertions {
		why, own := index.check(a)
		vacuous = append(vacuous, why)
		slices.Sort(own)
		for _, text := range slices.Compact(own) {
			doubts = append(doubts, a.doubt(text))
		}
	}
	return vacuous, doubts
}

// check looks for the names in an assertion that no step has. After such a typing
// mistake, "all" and "none" would always hold. Each is a doubt, unless it only makes
// an exception. If the assertion has no other topic or label, it has checked
// nothing, and vacuous says why.
func (x *nameIndex) check(a *Assertion) (vacuous string, doubts []string) {
	for _, l := range a.program.Literals() {
		noun := nounOf(l.Field)
		if noun == "" || l.Effect == expression.Exempts || x.has(l) {
			continue
		}
		if l.Operator != "==" {
			doubts = append(doubts, fmt.Sprintf("no %s %s %q", noun, l.Operator, clip(l.Text)))
			continue
		}
		holder := "member"
		if noun == "topic" || noun == "member" {
			holder = "step"
		}
		text := fmt.Sprintf("no %s has the %s %q%s", holder, noun, clip(l.Text), nearest(l.Text, x.valuesOf(l.Field)))
		isSubject := l.Effect == expression.Obliges && (l.Field == "topic" || l.Field == "labels")
		isPresent := func(other expression.Literal) bool { return other.Field == l.Field && x.has(other) }
		if isSubject && !slices.ContainsFunc(a.program.Literals(), isPresent) {
			return text, nil
		}
		doubts = append(doubts, text)
	}
	return "", doubts
}

// nounOf says what a field's values are, or returns "" if they are no names.
func nounOf(field string) string {
	if label, ok := strings.CutPrefix(field, "labels."); ok {
		return clip(label) + " label"
	}
	return map[string]string{
		"topic": "topic", "topics": "subscription", "id": "member", "owner": "member", "instance": "instance id",
		"rack": "rack", "labels": "label",
	}[field]
}

func (x *nameIndex) has(l expression.Literal) bool {
	values := x.valuesOf(l.Field)
	lacksLabel := len(values) == 0 && strings.HasPrefix(l.Field, "labels.") // which is reported itself
	return l.Text == "" || lacksLabel || slices.ContainsFunc(values, l.Matches)
}

func (x *nameIndex) valuesOf(field string) []string {
	if values, ok := x.values[field]; ok {
		return values
	}
	found := map[string]bool{}
	if field == "topic" {
		found = topicsOf(x.result)
	}
	for i := range x.result.Steps {
		members := x.result.Steps[i].Group.Members
		for k := range members {
			for _, value := range memberValues(&members[k], field) {
				found[value] = true
			}
		}
	}
	x.values[field] = slices.Sorted(maps.Keys(found))
	return x.values[field]
}

func memberValues(m *strategy.Member, field string) []string {
	switch field {
	case "id", "owner":
		return []string{m.ID}
	case "instance":
		return []string{m.InstanceID}
	case "rack":
		return []string{m.Rack}
	case "topics":
		return m.Topics
	case "labels":
		return slices.Collect(maps.Keys(m.Labels))
	}
	label, isLabel := strings.CutPrefix(field, "labels.")
	if value, ok := m.Labels[label]; ok && isLabel {
		return []string{value}
	}
	return nil
}
