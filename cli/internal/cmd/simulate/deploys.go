package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// measureDeploys sums up the deploys of a result.
func (r *runner) measureDeploys(
	ctx context.Context, s *source.Case, result *simulation.Result, a strategy.Assignor,
) ([]simulation.DeployMoves, error) {
	list, err := simulation.Deploys(ctx, &s.Scenario, result, a, simulation.DeployOptions{AnySize: r.full})
	for i := range list {
		d := &list[i]
		if d.Problem == preview.DeployTooLarge {
			d.Problem += "; --full runs it"
		}
		if d.WithRevisions != nil && s.Origin != nil && s.Origin.BrokerAssigned {
			r.note("Revisions have no effect while the broker assigns this group (KIP-848).")
		}
	}
	return list, err
}

// deployTable lists the strategies for each deploy. The prefix names the case.
func (c *outcomes) deployTable(prefix string) (table report.Deploys) {
	if c.noRevisions { // the table exists to show their effect
		return nil
	}

	for i, f := range c.findings {
		for _, d := range f.deploys {
			name := fmt.Sprintf("%swhole deploy, steps %d to %d", prefix, d.FirstStep, d.LastStep)
			table = append(table, report.Deploy{Name: name, Strategy: c.results[i].Strategy, DeployMoves: d})
		}
	}
	slices.SortStableFunc(table, func(a, b report.Deploy) int { return cmp.Compare(a.FirstStep, b.FirstStep) })
	return table
}
