package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/simulation"
)

// AppendCosts writes the rebalance costs by protocol, if there are any.
func AppendCosts(
	dst []byte, results []*simulation.Result, costs [][]protocols.Costs, names *output.Names, wide bool,
	term output.Terminal,
) []byte {
	all := slices.Concat(costs...)
	if len(all) == 0 {
		return dst
	}
	events := make([]string, len(results[0].Steps))
	for i := range events {
		events[i] = EventText(results, i, names)
	}
	return protocols.Append(append(dst, '\n'), all, events, wide, term)
}
