package strategytest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// knownInputs are the names that a host can find missing, apart from labels.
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
			c.notef("the assignor declares the unknown input %q, so no host warns if it is missing; %s",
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
