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
	"github.com/assignkit/assignkit/internal/host/preview"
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
	missing  map[string][]string    // the inputs that each strategy lacks
	verdicts verdict.Verdicts
}

// run replays a trace with each strategy, and prints the results beside the
// recorded one.
func run(ctx context.Context, o *options) (err error) {
	inputs, err := o.Load(ctx)
	if err != nil {
		return err
	}
	replays := &replayed{loaded: &inputs[0], missing: map[string][]string{}}
	replays.verdicts = verdict.Verdicts{Keep: o.junit != "", Doubts: &o.doubts}

	list := o.strategies
	if len(list) == 0 {
		list = []string{defaultStrategy}
	}
	assignors := make([]strategy.Assignor, 0, len(list))
	defer func() {
		for _, a := range assignors {
			err = errors.Join(err, strategy.Close(a))
		}
	}()
	for _, spec := range list {
		a, err := specs.Parse(spec)
		if err != nil {
			return err
		}
		assignors = append(assignors, a)
	}
	specs.Attend(o.IO, assignors...)

	// The recorded result is only for comparison, so assertions skip it.
	if replays.loaded.Recorded != nil {
		if err := replays.add(ctx, o, replays.loaded.Recorded, nil, nil); err != nil {
			return err
		}
	}

	for i, assignor := range assignors {
		result, err := simulation.Run(ctx, &replays.loaded.Scenario, list[i], assignor)
		if err != nil {
			return err
		}
		missing, doubts := replays.loaded.Doubts(ctx, assignor, result)
		replays.missing[list[i]] = missing
		o.doubts.Add(doubts...)
		for _, text := range replays.loaded.Notes(assignor, result) {
			o.Say(o.IO.Name + ": " + text)
		}

		ctx, rerunDoubts := preview.Reruns(ctx, list[i], result.Doubts)
		failed, err := replays.verdicts.Check(ctx, "", result, o.assertions)
		if err != nil {
			return err
		}
		if err := replays.add(ctx, o, result, assignor, failed.Reported); err != nil {
			return err
		}
		o.doubts.Add(rerunDoubts()...)
	}

	replays.verdicts.Settle()
	if o.format != output.JSON && o.format != output.YAML {
		replays.relabel(list, assignors)
	}
	if err := o.print(replays); err != nil {
		return err
	}
	doubtErr := o.doubts.Finish(o.IO)
	return errors.Join(doubtErr, replays.verdicts.Err())
}

// relabel gives the results the names that tables show.
func (r *replayed) relabel(list []string, assignors []strategy.Assignor) {
	labels := specs.Labels{}
	for i, spec := range list {
		labels.Add(spec, assignors[i])
	}

	for i, result := range r.results {
		label := labels.Of(result.Strategy)
		r.missing[label] = r.missing[result.Strategy]
		result.Strategy = label
		for k := range r.costs[i] {
			r.costs[i][k].Strategy = label
		}
	}
}

// add adds a result, with its cost under each protocol.
func (r *replayed) add(
	ctx context.Context, o *options, result *simulation.Result, a strategy.Assignor, failed []simulation.Failure,
) error {
	costs, err := o.protocols.Simulate(ctx, result, a)
	if err != nil {
		return fmt.Errorf("%s: %w", result.Strategy, err)
	}
	r.results = append(r.results, result)
	r.failed = append(r.failed, failed)
	r.costs = append(r.costs, costs)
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
	for _, result := range r.results {
		dst = report.Summary{Result: result, Missing: r.missing[result.Strategy]}.Append(dst, term)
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
