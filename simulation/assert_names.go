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

// checkNames looks for names in the assertions that no step has. vacuous[i]
// says why assertion i checks nothing, or is "". doubts covers all assertions.
func checkNames(result *Result, assertions []*Assertion) (vacuous, doubts []string) {
	index := nameIndex{result, map[string][]string{}}
	for _, assertion := range assertions {
		why, texts := index.check(assertion)
		vacuous = append(vacuous, why)

		// An assertion may use the same unknown name several times.
		slices.Sort(texts)
		for _, text := range slices.Compact(texts) {
			doubts = append(doubts, assertion.doubt(text))
		}
	}
	return vacuous, doubts
}

// check looks for the names in an assertion that no step has. After such a
// typing mistake, "all" and "none" would always hold. Each unknown name is a
// doubt. If the assertion is only about unknown topics or labels, it has
// checked nothing, and vacuous says why.
func (x *nameIndex) check(assertion *Assertion) (vacuous string, doubts []string) {
	for _, literal := range assertion.program.Literals() {
		// A mistyped name that only makes an exception hides no failure.
		noun := nounOf(literal.Field)
		if noun == "" || literal.Effect == expression.Exempts || x.has(literal) {
			continue
		}
		if literal.Operator != "==" {
			doubts = append(doubts, fmt.Sprintf("no %s %s %q", noun, literal.Operator, clip(literal.Text)))
			continue
		}

		holder := "member"
		if noun == "topic" || noun == "member" {
			holder = "step"
		}
		hint := nearest(literal.Text, x.valuesOf(literal.Field))
		text := fmt.Sprintf("no %s has the %s %q%s", holder, noun, clip(literal.Text), hint)

		// A topic or label that selects what to check makes the assertion
		// vacuous, unless it also names one that exists.
		isSubject := literal.Effect == expression.Obliges && (literal.Field == "topic" || literal.Field == "labels")
		isPresent := func(other expression.Literal) bool { return other.Field == literal.Field && x.has(other) }
		if isSubject && !slices.ContainsFunc(assertion.program.Literals(), isPresent) {
			return text, nil
		}
		doubts = append(doubts, text)
	}
	return "", doubts
}

// nounOf returns what messages call a field's values, or "" if the values are
// not names.
func nounOf(field string) string {
	if label, ok := strings.CutPrefix(field, "labels."); ok {
		return clip(label) + " label"
	}
	return map[string]string{
		"topic": "topic", "topics": "subscription", "id": "member", "owner": "member", "instance": "instance id",
		"rack": "rack", "labels": "label",
	}[field]
}

// has reports whether a literal matches a value in any step, or needs no doubt.
func (x *nameIndex) has(literal expression.Literal) bool {
	values := x.valuesOf(literal.Field)

	// If no member has the label at all, its key is reported and not its value.
	lacksLabel := len(values) == 0 && strings.HasPrefix(literal.Field, "labels.")
	return literal.Text == "" || lacksLabel || slices.ContainsFunc(values, literal.Matches)
}

// valuesOf returns the sorted values that a field has in any step.
func (x *nameIndex) valuesOf(field string) []string {
	if values, ok := x.values[field]; ok {
		return values
	}

	var found map[string]bool
	if field == "topic" {
		found = topicsOf(x.result)
	} else {
		found = memberValuesOf(x.result, field)
	}

	x.values[field] = slices.Sorted(maps.Keys(found))
	return x.values[field]
}

// memberValuesOf returns the values that a member's field has in any step.
func memberValuesOf(result *Result, field string) map[string]bool {
	found := map[string]bool{}
	seen := map[string][]string{} // by member id; steps share unchanged subscriptions
	for _, step := range result.Expand(Members) {
		for k := range step.Group.Members {
			member := &step.Group.Members[k]
			values := memberValues(member, field)
			if aliases(values, seen[member.ID]) {
				continue
			}

			seen[member.ID] = values
			for _, value := range values {
				found[value] = true
			}
		}
	}
	return found
}

// memberValues returns a member's values for a field. The field "labels" stands
// for the keys, and "labels.KEY" for the value of one label.
func memberValues(member *strategy.Member, field string) []string {
	switch field {
	case "id", "owner":
		return []string{member.ID}
	case "instance":
		return []string{member.InstanceID}
	case "rack":
		return []string{member.Rack}
	case "topics":
		return member.Topics
	case "labels":
		return slices.Collect(maps.Keys(member.Labels))
	}

	label, isLabel := strings.CutPrefix(field, "labels.")
	if value, ok := member.Labels[label]; ok && isLabel {
		return []string{value}
	}
	return nil
}
