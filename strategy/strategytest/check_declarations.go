package strategytest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// checkSignals looks for an undeclared signal that changes an assignment.
func checkSignals(c *checker) {
	declared, err := c.ask("Signals", func() []string { return strategy.SignalsOf(c.shared) })
	if err != nil {
		c.fault(failure("Signals", err))
		return
	}

	for _, group := range c.groups {
		// The probe calls Assign repeatedly, so use only the small groups that
		// have signals.
		if group.large() || len(diagnose.OtherSignals(group.Group, nil)) == 0 {
			continue
		}

		group.Group = withSpikes(group.Group)
		probe := c.probe(group.name)
		if names := probe.Undeclared(group.Group, declared); len(names) > 0 {
			c.faultAt(group, problemf("the result depends on the undeclared signal %s", strings.Join(names, ", ")))
			return
		}
	}
}

// withSpikes returns a copy of g whose topics have lags and rates of many
// magnitudes, because a policy may act only above a threshold.
func withSpikes(g *strategy.Group) *strategy.Group {
	g = g.Canonical().Clone()
	for n := range g.Topics {
		topic := &g.Topics[n]
		values := make([]float64, topic.Partitions)
		for p := range values {
			values[p] = []float64{0, 1e9, 1e3, 1e6}[(n+p)%4]
		}

		if topic.Signals == nil {
			topic.Signals = map[string][]float64{}
		}
		topic.Signals[strategy.SignalLag] = values
		topic.Signals[strategy.SignalRate] = values
	}
	return g
}

// knownInputs are the names that a client can find missing, apart from labels.
var knownInputs = []string{
	strategy.InputGroupName, strategy.InputDraining, strategy.InputInstanceID, strategy.InputLabels,
	strategy.InputMemberRack, strategy.InputRacks, strategy.InputLeaderRacks, strategy.InputWeights,
}

// checkInputs checks the names that a [strategy.InputUser] declares.
func (c *checker) checkInputs() {
	inputs, err := c.ask("Inputs", func() []string { return strategy.InputsOf(c.shared) })
	if err != nil {
		c.fault(failure("Inputs", err).fixedBy(fixInputs))
	}

	for _, input := range inputs {
		isKnown := slices.Contains(knownInputs, input) || strings.HasPrefix(input, strategy.InputOptional)
		if !isKnown && !strings.HasPrefix(input, strategy.InputLabels+".") {
			c.notef("the assignor declares the unknown input %q, so no client warns if it is missing; %s",
				input, fixInputName)
		}
	}
	c.checkLabels(inputs)
}

// checkLabels looks for labels that the assignor reads, and that no member of
// any test group has. With Options.Like, that is a fault.
func (c *checker) checkLabels(inputs []string) {
	var missing []string
	for _, input := range inputs {
		label, isLabel := strings.CutPrefix(input, strategy.InputLabels+".")
		if isLabel && !slices.ContainsFunc(c.groups, func(g testGroup) bool { return g.hasLabel(label) }) {
			missing = append(missing, fmt.Sprintf("the label %q", label))
		}
	}
	if len(missing) == 0 {
		return
	}

	p := problemf("the assignor reads %s, which no member has", strings.Join(missing, " and "))
	if c.Like == nil {
		c.notef("%s; give it to one in Options.Like", p.text)
		return
	}
	c.fault(p.fixedBy(fixLabel))
}

func (g testGroup) hasLabel(name string) bool {
	return slices.ContainsFunc(g.Members, func(m strategy.Member) bool {
		_, ok := m.Labels[name]
		return ok
	})
}

// unitsFor returns the name that an assignor's [strategy.UnitProvider] gives
// each partition of the table, or nil if it has no provider.
func (c *checker) unitsFor(a strategy.Assignor, group string, table *strategy.Table) ([]string, error) {
	return c.ask("Unit for group "+group, func() []string {
		provider, ok := strategy.As[strategy.UnitProvider](a)
		if !ok {
			return nil
		}

		names := make([]string, table.Len())
		for i := range names {
			topic, partition := table.Locate(i)
			names[i] = provider.Unit(table.Group, &table.Group.Topics[topic], partition)
		}
		return names
	})
}

// splitUnits returns how an assignment splits the units of the assignor's
// provider. As with Together, it may split one that no member can own whole.
func (c *checker) splitUnits(group testGroup, stated policy, assignment *strategy.Assignment) []problem {
	names, err := c.unitsFor(c.shared, group.name, stated.table)
	if err != nil {
		return []problem{failure("Unit", err).fixedBy(fixUnit)}
	}
	if names == nil {
		return nil
	}

	within := strategy.Constraints{Eligible: stated.Eligible, Together: func(i int) string { return names[i] }}
	err = stated.table.ValidateConstraints(assignment, within)
	if err == nil {
		return nil
	}
	return []problem{{kind: "split unit", text: violations(err)[0].text + ", as Unit says", fix: fixSplitUnit}}
}

// checkUnits checks that the names of units depend only on the group. The rule
// "valid" checks that assignments keep them.
func checkUnits(c *checker) {
	other, ok := c.another()
	if !ok {
		return
	}

	for _, group := range c.groups {
		table, err := strategy.Tabulate(group.Clone())
		if err != nil || group.large() {
			continue
		}
		first, err := c.unitsFor(c.shared, group.name, table)
		if err != nil {
			continue // the rule "valid" reports this
		}

		for _, a := range []strategy.Assignor{c.shared, other} {
			again, err := c.unitsFor(a, group.name, table)
			if err != nil || !slices.Equal(first, again) {
				c.faultAt(group, problemf("Unit returns the names %q, and then %q", first, again))
				break
			}
		}
	}
}

// longestWait is how far ahead a policy may expect to be complete. A client
// waits for that within the time for an assignment.
const longestWait = liveLimit

// checkVersion checks that an unchanged policy keeps its version, and that a
// second assignor has the same.
func checkVersion(c *checker) {
	first, ok := c.versions(c.shared)
	if !ok || len(first) == 0 {
		return
	}
	other, ok := c.another()
	if !ok {
		return
	}

	compare := func(a strategy.Assignor, when string) {
		if again, ok := c.versions(a); ok && !slices.Equal(first, again) {
			c.fault(problemf("the version is %q, but %s it is %q", first, when, again))
		}
	}
	compare(c.shared, "after Assign")
	compare(other, "for a second assignor")
}

// versions returns the version of each [strategy.Versioned] that a client
// follows in an assignor. It calls Assign first, which may load the policy.
func (c *checker) versions(a strategy.Assignor) ([]string, bool) {
	type state struct {
		version  string
		complete time.Time
		refused  error
	}
	sources, _ := c.ask("Unwrap", func() []describe.Source { return describe.Assignor(a).Sources() })
	if len(sources) > 0 {
		c.assign(context.Background(), a, testGroup{"alike members", alike(2, 2)})
	}

	var versions []string
	for _, source := range sources {
		got, err := c.ask("PolicyVersion", func() (s state) {
			s.version, s.complete, s.refused = source.PolicyVersion()
			return s
		})
		if err != nil {
			c.fault(failure("PolicyVersion", err).fixedBy(fixVersionPanic))
			return nil, false
		}

		if time.Until(got.complete) > longestWait {
			p := problemf("PolicyVersion says that the policy is incomplete for more than %v", longestWait)
			c.fault(p.fixedBy(fixIncomplete))
		}
		if got.refused != nil {
			c.notef("PolicyVersion reports a refused change: %s; %s", shorten(got.refused.Error()), fixRefused)
		}
		versions = append(versions, got.version)
	}
	return versions, true
}
