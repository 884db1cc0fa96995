package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/strategy"
)

// lastResort is the [strategy.Failure.Next] after all assignors have failed.
const lastResort = "last resort"

// Suspects are the facts that [Unassigned.Hint] may name. The zero value has
// none.
type Suspects struct {
	failure *strategy.Failure
	inputs  []string
}

// SuspectsOf returns the inputs that an assignor declares. To name any other
// would be a guess. One that reads a single label counts as reading labels.
func SuspectsOf(a strategy.Assignor) Suspects {
	names := strategy.InputsOf(a)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, labelPrefix) }) {
		names = append(names, strategy.InputLabels)
	}
	return Suspects{inputs: names}
}

// After adds the first of a round's failures, if the last resort has assigned.
// That gives no partition a new owner unless the failed assignor can state its
// constraints.
func (s Suspects) After(failures []strategy.Failure) Suspects {
	if len(failures) == 0 || failures[len(failures)-1].Next != lastResort {
		return s
	}

	s.failure = &failures[0]
	return s
}

// hint names the assignor's failure, and the inputs that it reads and g lacks.
// It returns "" if there are none.
func (s Suspects) hint(g *strategy.Group) string {
	var hints []string
	if s.failure != nil {
		// A warning has one line, and the whole error is logged already.
		cause, _, _ := strings.Cut(fmt.Sprint(s.failure.Err), "\n")
		hints = append(hints, fmt.Sprintf("assignor %s failed (%s)", s.failure.Assignor, cause))
	}

	for _, missing := range []struct{ input, text string }{
		{strategy.InputLabels, "it reads labels and no member has any"},
		{strategy.InputMemberRack, "it reads members' racks and no member has one"},
		{strategy.InputRacks, "it reads partitions' racks and none are known"},
	} {
		if slices.Contains(s.inputs, missing.input) && !Has(g, missing.input) {
			hints = append(hints, missing.text)
		}
	}
	return strings.Join(hints, ", ")
}
