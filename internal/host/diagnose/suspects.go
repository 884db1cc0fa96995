package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/call"
	"github.com/assignkit/assignkit/strategy"
)

// lastResort is the [strategy.Failure.Next] after all assignors have failed.
const lastResort = "last resort"

// Suspects are the causes that [Unassigned.Hint] may name. The zero value has
// none.
type Suspects struct {
	failure *strategy.Failure
	inputs  []string
	guessed bool // the assignor declares no inputs, so it may read any
}

// SuspectsOf returns the inputs that an assignor declares, or all if it
// declares nothing.
func SuspectsOf(a strategy.Assignor) Suspects {
	user, ok := strategy.As[strategy.InputUser](a)
	// An empty list from a plugin may mean that its author declared nothing.
	// Rules, which keep their constraints by construction, list all they read.
	complete := call.TraitsOf(user).KeepsConstraints
	if !ok || len(user.Inputs()) == 0 && !complete {
		all := []string{strategy.InputLabels, strategy.InputMemberRack, strategy.InputRacks}
		return Suspects{inputs: all, guessed: true}
	}

	names := strategy.InputsOf(a)
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, labelPrefix) }) {
		names = append(names, strategy.InputLabels)
	}
	return Suspects{inputs: names}
}

// After adds the first of a round's failures, if the last resort has assigned.
// That gives no partition a new owner unless the failed assignor can state its
// constraints. So the failure replaces any guess at the inputs.
func (s Suspects) After(failures []strategy.Failure) Suspects {
	if len(failures) == 0 || failures[len(failures)-1].Next != lastResort {
		return s
	}

	s.failure = &failures[0]
	if s.guessed {
		s.inputs = nil
	}
	return s
}

// hint names the failure, and the inputs that g lacks.
func (s Suspects) hint(g *strategy.Group) string {
	var hints []string
	if s.failure != nil {
		// A warning has one line, and the whole error is logged already.
		cause, _, _ := strings.Cut(fmt.Sprint(s.failure.Err), "\n")
		hints = append(hints, fmt.Sprintf("assignor %s failed (%s)", s.failure.Assignor, cause))
	}

	for _, missing := range []struct{ input, text string }{
		{strategy.InputLabels, "no member has labels"},
		{strategy.InputMemberRack, "no member has a rack"},
		{strategy.InputRacks, "no racks of partitions are known"},
	} {
		if slices.Contains(s.inputs, missing.input) && !Has(g, missing.input) {
			hints = append(hints, missing.text)
		}
	}
	return strings.Join(hints, ", ")
}
