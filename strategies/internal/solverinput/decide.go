package solverinput

import (
	"fmt"

	"github.com/assignkit/assignkit/strategy"
)

// Decide replaces an explanation's deciding objective and its reason, which is
// also the holder's sentence. The explanation must have a holder.
func Decide(explanation *strategy.Explanation, objective strategy.Objective, format string, args ...any) {
	explanation.Decided = objective
	explanation.Why = fmt.Sprintf(format, args...)
	explanation.Holder().Says = explanation.Why
}
