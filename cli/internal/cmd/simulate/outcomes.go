package simulate

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/report/explanation"
	"github.com/assignkit/assignkit/cli/internal/report/protocols"
	"github.com/assignkit/assignkit/cli/internal/report/verdict"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// outcomes holds the results for one scenario. The result recorded in a trace
// comes first, if there is one. A result for each strategy follows.
type outcomes struct {
	name     string // the scenario's name; "" if there is only one scenario
	results  []*simulation.Result
	findings []findings // by result
	remarks  []string   // what decides the figures, and so stands beside them
	spread   string     // how to mend a lopsided topic, or ""
	ownSpec  string     // the model of a real group's strategy, or ""
	lag      bool       // tables show the members' lags
	standsIn bool       // see [runner]
	// noRevisions says that the group's clients have no Config.Revision.
	noRevisions bool

	rejections []string // see [runner]
}

// findings holds what is known of a result beyond its steps. Any field may be nil.
type findings struct {
	failed    verdict.Failures
	explained *explanation.Account // for --explain
	costs     []protocols.Costs    // for --protocol
	deploys   []simulation.DeployMoves
	chance    *report.Chance
	missing   []string // the inputs that the strategy lacks
	hosts     *hostReport
}

// remark adds a remark, unless it is empty or a duplicate.
func (c *outcomes) remark(text string) {
	if text != "" && !slices.Contains(c.remarks, output.Clean(text)) {
		c.remarks = append(c.remarks, output.Clean(text))
	}
}

// run runs a case with every strategy.
func (r *runner) run(ctx context.Context, s *source.Case) (*outcomes, error) {
	out := &outcomes{name: s.Name, standsIn: r.standsIn, rejections: r.rejections}
	out.noRevisions = r.group != nil && clients.LackRevisions(r.group.Clients)
	if err := r.simulate(ctx, s, out); err != nil {
		return nil, fmt.Errorf("%s%w", source.Prefix(s.Name), err)
	}
	if err := r.assert(ctx, s, out); err != nil {
		return nil, err
	}
	if err := r.qualify(ctx, s, out); err != nil {
		return nil, fmt.Errorf("%s%w", source.Prefix(s.Name), err)
	}
	if err := r.recommend(ctx, out); err != nil {
		return nil, err
	}

	if !r.htmlReport.wanted {
		return out, nil
	}
	shown, err := r.shown(out)
	if err != nil {
		return nil, err
	}
	return out, r.htmlReport.add(shown)
}

// simulate adds the recorded result, and that of each strategy.
func (r *runner) simulate(ctx context.Context, s *source.Case, out *outcomes) error {
	if s.Recorded != nil {
		if err := r.addResult(ctx, s, candidate{}, s.Recorded, nil, out); err != nil {
			return err
		}
	}

	for _, c := range r.strategies {
		add := func(ctx context.Context, result *simulation.Result, missing []string) error {
			return r.addResult(ctx, s, c, result, missing, out)
		}
		if err := r.simulator.Run(ctx, s, c.Strategy, add); err != nil {
			return err
		}
	}
	return nil
}

// addResult adds a result, with what the flags ask about it. A recorded result has
// the zero candidate.
func (r *runner) addResult(
	ctx context.Context, s *source.Case, c candidate, result *simulation.Result, missing []string, out *outcomes,
) (err error) {
	f := findings{missing: missing}
	f.explained, err = r.question.explain(ctx, s, result, c.Assignor)
	if err != nil {
		return err
	}

	f.costs, err = r.protocols.Simulate(ctx, result, c.Assignor)
	if err != nil {
		return err
	}

	if c.Assignor != nil {
		f.deploys, err = r.measureDeploys(ctx, s, result, c.Assignor)
		if err != nil {
			return err
		}
	}

	out.results = append(out.results, result)
	out.findings = append(out.findings, f)
	return nil
}

// qualify adds remarks and doubts about the assumptions behind the figures,
// such as the order of member IDs. It runs last, because its extra runs would
// change the later results of an assignor that keeps state.
func (r *runner) qualify(ctx context.Context, input *source.Case, out *outcomes) error {
	out.remark(dynamicJoinerNote(input, out.results[0]))
	out.remark(podJoinerNote(input, out.results[0]))

	meter, err := newHostMeter(ctx, input, out.results[0])
	if err != nil {
		return err
	}

	for i, result := range out.results {
		if result == input.Recorded {
			continue
		}
		if i > 0 && r.hidesLoser {
			better, err := out.beats(i, 0)
			if err != nil {
				return err
			}
			if !better {
				out.results, out.findings = out.results[:i], out.findings[:i]
				break
			}
		}
		tested := r.candidateOf(result)
		found := &out.findings[i]

		out.remark(kafkaRangeNote(ctx, tested, result))
		r.doubts.Add(input.IdleDoubts(ctx, tested.Assignor, result)...)
		found.chance, err = r.tryOrders(ctx, input, tested, result, found.failed.All, out)
		if err != nil {
			return err
		}

		found.hosts = meter.report(result)
	}

	out.remark(subscriptionNote(input, out.results))
	out.remark(out.hostAdvice(input.Origin, r.group))

	// A script may ignore the notes in JSON. For a real group, the remarks thus
	// also go to standard error, where its other assumptions are.
	if r.say != nil && input.Origin != nil {
		for _, text := range out.remarks {
			r.say(text)
		}
	}
	return nil
}

// shown returns the outcomes to display in tables and HTML. Their results have
// labels in place of specifications. If r.counts is set, their metrics ignore
// weights.
func (r *runner) shown(out *outcomes) (*outcomes, error) {
	shown := *out
	shown.results, shown.findings = slices.Clone(out.results), slices.Clone(out.findings)
	shown.lag = r.counts && hasWeights(out.results[0])

	labels := r.parsed.Labels()
	for i, result := range out.results {
		counted, err := r.asShown(result)
		if err != nil {
			return nil, err
		}
		labelled := *counted
		labelled.Strategy = labels.Of(result.Strategy)
		shown.results[i] = &labelled

		costs := slices.Clone(out.findings[i].costs)
		for k := range costs {
			costs[k].Strategy = labelled.Strategy
		}
		shown.findings[i].costs = costs
	}
	return &shown, nil
}

// asShown returns a result in the units of the tables.
func (r *runner) asShown(result *simulation.Result) (*simulation.Result, error) {
	if r.counts {
		return byCounts(result)
	}
	return result, nil
}

// costs returns the --protocol output of each result.
func (c *outcomes) costs() (all [][]protocols.Costs) {
	for _, f := range c.findings {
		all = append(all, f.costs)
	}
	return all
}

// subjectsIn looks for the subjects of --assert in all cases.
func (o *options) subjectsIn(inputs []source.Case) verdict.Subjects {
	if len(inputs) == 1 {
		return verdict.Subjects{}
	}
	var scenarios []*simulation.Scenario
	for i := range inputs {
		scenarios = append(scenarios, &inputs[i].Scenario)
	}
	return verdict.Subjects{Shared: o.assertions, Inputs: slices.Values(scenarios)}
}

// assert checks the assertions against one case's results. It skips the result
// recorded in a trace.
func (r *runner) assert(ctx context.Context, s *source.Case, out *outcomes) (err error) {
	r.doubts.Add(s.LagDoubts()...)
	for i, result := range out.results {
		if result == s.Recorded {
			continue
		}
		out.findings[i].failed, err = r.verdicts.Check(ctx, source.Prefix(s.Name), result, s.Scenario.Assertions)
		if err != nil {
			return err
		}
	}
	r.verdicts.Settle()
	return nil
}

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

// In a live or imported group, each partition is weighted by its lag. JSON
// output and assertions use those weights. Table output ignores the weights and
// counts partitions, as Kafka's strategies do. It shows lag in separate
// columns.

// byCounts returns r with its metrics recomputed from partition counts,
// ignoring weights.
func byCounts(r *simulation.Result) (*simulation.Result, error) {
	if !hasWeights(r) {
		return r, nil
	}
	counted := r.Map(dropWeights)
	for i, s := range counted.Expand(simulation.Owners) {
		m, err := strategy.Measure(s.Group, &s.Assignment)
		if err != nil {
			return nil, err
		}
		// Copy Forced and Placed from the simulation. They depend on which
		// partitions belonged to members that left, so they cannot be
		// recomputed here.
		m.Forced, m.Placed = s.Metrics.Forced, s.Metrics.Placed
		m.Policy = s.Metrics.Policy
		counted.Steps[i].Metrics = m
	}
	return counted, nil
}

func dropWeights(s *simulation.Step) { s.Group = judge.Unweighted(s.Group) }

func hasWeights(r *simulation.Result) bool {
	return slices.ContainsFunc(r.Steps[0].Group.Topics, func(t strategy.Topic) bool { return t.Weights != nil })
}
