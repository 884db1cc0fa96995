package replay

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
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
	if o.format != output.JSON && o.format != output.YAML {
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

// print writes the --save, --junit and --html files, and prints the report only
// if that succeeds.
func (o *options) print(r *replayed) error {
	if o.save != "" {
		if err := output.WriteFile(o.save,
			func(w io.Writer) error { _, err := io.Copy(w, r.loaded.Anonymous.Open()); return err }); err != nil {
			return fmt.Errorf("--save: %w", err)
		}
	}
	if o.junit != "" {
		if err := r.verdicts.Write(o.junit, "assignctl replay"); err != nil {
			return err
		}
	}
	if o.html != "" {
		if err := o.writeHTML(r); err != nil {
			return err
		}
	}
	if o.format == output.JSON || o.format == output.YAML {
		doc, err := r.document(o.doubts.All())
		if err != nil {
			return err
		}
		return output.Print(o.IO.Out, o.format, doc)
	}
	_, err := o.IO.Out.Write(o.appendReport(nil, r))
	return err
}

// appendReport formats each strategy's verdict and the totals. -o wide adds the
// steps, and more totals.
func (o *options) appendReport(dst []byte, r *replayed) []byte {
	term := output.Terminal{Width: o.IO.Width, Color: o.IO.Color}
	wide := o.format == output.Wide
	names := output.FullNames()
	if !wide {
		names = output.ShortNames(members(&r.loaded.Scenario), term.Width)
	}

	dst = o.doubts.AppendHeadline(dst, term)
	for i, result := range r.results {
		dst = report.Summary{Result: result, Missing: r.missing[i]}.Append(dst, term)
	}

	if wide || o.full {
		steps := &report.StepTable{Results: r.results, Names: names, Titles: titles, Wide: wide, Full: o.full}
		dst = steps.Append(append(dst, '\n'), term)
	}
	if len(r.results[0].Steps) > 1 {
		dst = term.Wrap(append(dst, '\n'), output.Cell{Text: totalsTitle(r), Style: output.Bold})
		dst = sumTable(r, wide).Append(append(dst, '\n'), term)
	}
	return report.AppendCosts(dst, r.results, r.costs, names, wide, term)
}

// members returns every member id in the scenario.
func members(s *simulation.Scenario) []string {
	seen := map[string]bool{}
	var ids []string
	add := func(list []strategy.Member) {
		for i := range list {
			if id := list[i].ID; !seen[id] {
				seen[id] = true
				ids = append(ids, id)
			}
		}
	}
	add(s.Group.Members)
	for _, e := range s.Events {
		if c, ok := e.(simulation.Change); ok {
			add(c.Join)
		}
	}
	return ids
}
