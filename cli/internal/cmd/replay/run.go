package replay

import (
	"context"
	"errors"
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// replayed holds the results to compare. The result recorded in the trace comes
// first, if known, followed by one result per strategy.
type replayed struct {
	loaded   *source.Case
	results  []*simulation.Result
	failed   [][]simulation.Failure // failed assertions per result; nil without assertions
	costs    [][]protocols.Costs    // rebalance costs per result and protocol
	missing  [][]string             // the inputs that each result's strategy lacks
	verdicts verdict.Verdicts
}

// run replays a trace with each strategy, and prints the results beside the
// recorded one.
func run(ctx context.Context, o *options) (err error) {
	inputs, err := o.Load(ctx)
	if err != nil {
		return err
	}
	replays := &replayed{loaded: &inputs[0]}
	replays.verdicts = verdict.Verdicts{Keep: o.junit != "", Doubts: &o.doubts}

	list, err := specs.ParseList(o.IO, o.strategies, &replays.loaded.Scenario)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, list.Close()) }()

	// The recorded result is only for comparison, so assertions skip it.
	if replays.loaded.Recorded != nil {
		if err := replays.add(ctx, o, replays.loaded.Recorded, nil, nil, nil); err != nil {
			return err
		}
	}

	runner := source.Runner{Doubts: &o.doubts, Note: func(text string) { o.Say(o.IO.Name + ": " + text) }}
	for _, tested := range list {
		add := func(ctx context.Context, result *simulation.Result, missing []string) error {
			failed, err := replays.verdicts.Check(ctx, "", result, o.assertions)
			if err != nil {
				return err
			}
			return replays.add(ctx, o, result, tested.Assignor, failed.Reported, missing)
		}
		if err := runner.Run(ctx, replays.loaded, tested, add); err != nil {
			return err
		}
	}

	replays.verdicts.Settle()
	if !o.format.Structured() {
		replays.relabel(list.Labels())
	}
	if err := o.print(replays); err != nil {
		return err
	}
	doubtErr := o.doubts.Finish(o.IO)
	return errors.Join(doubtErr, replays.verdicts.Err())
}

// relabel gives the results the names that tables show.
func (r *replayed) relabel(labels specs.Labels) {
	for i, result := range r.results {
		result.Strategy = labels.Of(result.Strategy)
		for k := range r.costs[i] {
			r.costs[i][k].Strategy = result.Strategy
		}
	}
}

// add adds a result, with its cost under each protocol.
func (r *replayed) add(
	ctx context.Context, o *options, result *simulation.Result, a strategy.Assignor,
	failed []simulation.Failure, missing []string,
) error {
	costs, err := o.protocols.Simulate(ctx, result, a)
	if err != nil {
		return fmt.Errorf("%s: %w", result.Strategy, err)
	}
	r.results = append(r.results, result)
	r.failed = append(r.failed, failed)
	r.costs = append(r.costs, costs)
	r.missing = append(r.missing, missing)
	return nil
}
