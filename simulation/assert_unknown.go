package simulation

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/alias"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// unknownChecks returns the checks that run when an assertion reads a figure,
// by path. An unknown figure's variable holds a placeholder, which would
// otherwise pass as a good result.
func unknownChecks() map[string]func(env, element any) error {
	checks := map[string]func(any, any) error{}

	// Reading a figure that tables show as unknown fails at once.
	require := func(known func(verdict.Verdict) bool, paths ...string) {
		for _, path := range paths {
			checks[path] = func(env, _ any) error {
				v := env.(*variables).verdict
				if known(v) {
					return nil
				}
				return fmt.Errorf("%s has no value: %s", path, whyUnknown(v))
			}
		}
	}
	require(verdict.Verdict.HasRegret, "regret", "regret_ratio", "policy.regret", "policy.regret_ratio")
	require(verdict.Verdict.HasExcess, "excess", "moved.excess", "policy.excess")
	require(func(v verdict.Verdict) bool { return !v.Bound },
		"voluntary_minimum", "moved.voluntary_minimum", "policy.voluntary_minimum")

	// Reading a figure with an optional input is only noted, and judged after
	// the evaluation.
	for _, input := range figureInputs {
		for _, path := range input.paths {
			checks[path] = func(env, element any) error {
				env.(*variables).noteRead(path, element)
				return nil
			}
		}
	}
	return checks
}

// whyUnknown says why a step has no optimum to compare with.
func whyUnknown(v verdict.Verdict) string {
	switch {
	case v.Unassigned == 1:
		return "1 partition is unassigned"
	case v.Unassigned > 0:
		return fmt.Sprintf("%d partitions are unassigned", v.Unassigned)
	case v.Violations > 0:
		return "the assignment breaks the strategy's constraints"
	case v.Withheld > 0:
		return "partitions are withheld for the next round"
	case v.Balances == strategy.BalancesUnknown:
		return "what the strategy balances is not known; assert on skew or moved.total instead"
	case v.Balances == strategy.BalancesLoad:
		return "the strategy follows measured load, and has no optimum"
	}
	return "the strategy's exact optimum is not known"
}

// A figureInput is optional data without which some figures are always 0.
type figureInput struct {
	paths   []string // the figures, as assertions read them
	has     func(*strategy.Group) bool
	absence string
}

const lagPath = "partitions.lag"

var figureInputs = []figureInput{
	{[]string{lagPath}, hasLag, "no topic has lag"},
	{[]string{"rack_misses"}, hasInput(strategy.InputRacks), "no topic has racks"},
	{[]string{"leader_rack_misses"}, hasInput(strategy.InputLeaderRacks), "no topic has leader racks"},
	{[]string{"rack_misses", "leader_rack_misses"}, hasInput(strategy.InputMemberRack), "no member has a rack"},
}

func hasInput(name string) func(*strategy.Group) bool {
	return func(g *strategy.Group) bool { return diagnose.Has(g, name) }
}

// hasLag differs from [diagnose.Has], which accepts weights in place of lag.
func hasLag(g *strategy.Group) bool {
	return slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return len(t.Signals[strategy.SignalLag]) > 0 })
}

// unmeasuredFigures returns an error for each figure whose input no step has,
// by path.
func unmeasuredFigures(result *Result) map[string]error {
	lacking := slices.Clone(figureInputs)
	for _, step := range result.Expand(Members) {
		if len(step.Group.Members) > 0 && step.Metrics.Partitions > 0 {
			lacking = slices.DeleteFunc(lacking, func(input figureInput) bool { return input.has(step.Group) })
		}
	}

	errs := map[string]error{}
	for _, input := range lacking {
		for _, path := range input.paths {
			errs[path] = fmt.Errorf("%s has no value: %s at any step", path, input.absence)
		}
	}

	// A Result that the caller built may have figures without their inputs.
	for i := range result.Steps {
		if result.Steps[i].Metrics.RackMisses > 0 {
			delete(errs, "rack_misses")
		}
		if result.Steps[i].Metrics.LeaderRackMisses > 0 {
			delete(errs, "leader_rack_misses")
		}
	}
	return errs
}

// noteRead records that an assertion read a figure with an optional input. If
// no step has the input, that is an error. If only some members or topics lack
// it, that is a doubt. element is the list element whose field is read, or nil
// if unknown.
func (v *variables) noteRead(path string, element any) {
	if v.unmeasuredRead == nil {
		v.unmeasuredRead = v.unmeasured()[path]
	}

	// Only the first doubt of an evaluation is kept.
	if v.doubt != "" {
		return
	}
	switch partition, isPartition := element.(partitionVariable); {
	case path != lagPath:
		v.doubt = v.rackDoubt(path)
	case isPartition && !partition.hasLag:
		v.doubt = lagDoubt(partition.Topic)
	case !isPartition && v.topicWithoutLag != "":
		// The read could be of any partition, so name any topic without lag.
		v.doubt = lagDoubt(v.topicWithoutLag)
	}
}

func lagDoubt(topic string) string {
	return fmt.Sprintf("the lag of topic %q is unknown, and counts as 0; to accept that, write (.lag ?? 0)",
		clip(topic))
}

// rackDoubt names a member or topic whose rack misses cannot be counted, or
// returns "".
func (v *variables) rackDoubt(path string) string {
	for i := range v.group.Members {
		if m := &v.group.Members[i]; m.Rack == "" {
			return fmt.Sprintf("member %q has no rack, so %s leaves it out", clip(m.ID), path)
		}
	}

	for i := range v.group.Topics {
		topic := &v.group.Topics[i]
		if path == "rack_misses" && len(topic.Racks) == 0 ||
			path == "leader_rack_misses" && len(topic.LeaderRacks) == 0 {
			return fmt.Sprintf("the racks of topic %q are unknown, so %s leaves it out", clip(topic.Name), path)
		}
	}
	return ""
}

// isMissing reports whether a field counts as nil for ?? and in comparisons.
func isMissing(_, variable any, field string) bool {
	switch v := variable.(type) {
	case partitionVariable:
		return field == "lag" && !v.hasLag || field == "owner" && v.Owner == ""
	case memberVariable:
		return field == "rack" && v.Rack == "" || field == "instance" && v.Instance == ""
	}
	return false
}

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
			if alias.Same(values, seen[member.ID]) {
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
