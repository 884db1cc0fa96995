package bench

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/simulation"
)

// deployTable has a row for each strategy and workload with a deploy.
func (t *tables) deployTable() (table report.Deploys) {
	for _, r := range t.rows {
		if len(r.deploys) == 0 {
			continue
		}
		name := fmt.Sprintf("%s: whole deploy, CloseTimeout %g s", r.workload, bench.CloseTimeout.Seconds())
		if len(r.deploys) > 1 {
			name += fmt.Sprintf(", mean of %d", len(r.deploys))
		}
		table = append(table, report.Deploy{Name: name, Strategy: r.strategy, DeployMoves: sumDeploys(r.deploys)})
	}
	return table
}

// sumDeploys adds up one or more deploys of a strategy.
func sumDeploys(list []simulation.DeployMoves) (sum simulation.DeployMoves) {
	var with simulation.RevisionMoves
	for _, d := range list {
		sum.Partitions += d.Partitions
		sum.Moves += d.Moves
		sum.Problem = cmp.Or(sum.Problem, d.Problem)
		if w := d.WithRevisions; w != nil {
			with.Moves += w.Moves
			with.CooperativeForm = w.CooperativeForm
		}
	}
	sum.PerPartition = float64(sum.Moves) / float64(sum.Partitions)
	with.PerPartition = float64(with.Moves) / float64(sum.Partitions)
	if sum.Problem == "" {
		sum.WithRevisions = &with
	}
	return sum
}

// deployColumns returns the CSV columns of a run's deploys.
func deployColumns(list []simulation.DeployMoves) (names, values []string) {
	names = []string{"deploy_partitions", "deploy_moves", "deploy_moves_with_revisions", "deploy_cooperative_form"}
	values = make([]string, len(names))
	if len(list) == 0 {
		return names, values
	}
	sum := sumDeploys(list)
	values[0], values[1] = strconv.Itoa(sum.Partitions), strconv.Itoa(sum.Moves)
	if w := sum.WithRevisions; w != nil {
		values[2], values[3] = strconv.Itoa(w.Moves), strconv.FormatBool(w.CooperativeForm)
	}
	return names, values
}
