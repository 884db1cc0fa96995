package bench

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/stats"
	"github.com/assignkit/assignkit/internal/words"
)

// comparing is a [writer] that collects the totals of each run. At the end, it
// prints how the totals differ from a baseline.
type comparing struct {
	*options
	suite         *bench.Suite
	before, after *baseline
	contrast      *contrast // set by settle
}

func (c *comparing) result(r *bench.Result) error {
	k := key{r.Workload, r.Strategy}
	c.after.add(k, r.Seed, r.Total)
	c.after.missingInputs[runID{k, r.Seed}] = r.MissingInputs
	c.after.records[runID{k, r.Seed}] = c.recordOf(r.Strategy)
	return nil
}

// A difference is a metric that changed for one workload and strategy.
type difference struct {
	Workload string  `json:"workload"`
	Strategy string  `json:"strategy"`
	Figure   string  `json:"figure"`
	Before   float64 `json:"before"` // median over the seeds that both results share
	Now      float64 `json:"now"`
	Seeds    int     `json:"seeds"`
	Changed  int     `json:"changed"`     // number of seeds for which the figure changed
	P        float64 `json:"p,omitempty"` // p-value, for time and memory
	Verdict  trend   `json:"verdict"`

	figure *figure
}

// A trend classifies a difference.
type trend string

const (
	better trend = "better"
	worse  trend = "worse"
	mixed  trend = "mixed"   // better with some seeds, worse with others
	other  trend = "differs" // the metric changed, but has no better or worse direction
)

// contrast is the comparison of two baselines.
type contrast struct {
	differences    []difference
	runs           int   // number of runs that both baselines contain
	missing, added []key // keys found only in the old results, and only in the new results
	apart          []key // keys found in both sets of results, but with no seed in common
	partly         []key // keys of which the old results lack some seeds
	gaps           []gap // in the runs that both contain
	withoutInput   int   // number of those runs in which the strategy now lacks an input
	unrecorded     bool  // --topics is given, and the old results may or may not have had the same
}

// compare contrasts the runs that both baselines have, and lists what could not
// be compared.
func compare(before, after *baseline) *contrast {
	result := &contrast{}
	causes := mismatches(before, after)
	for _, cause := range causes {
		result.gaps = append(result.gaps, gap{cause: cause})
	}

	for _, pair := range after.order {
		// Only runs of the same workload, strategy and seed are comparable.
		if before.runs[pair] == nil {
			result.added = append(result.added, pair)
			continue
		}
		seeds := after.seeds(before, pair)
		if len(seeds) == 0 {
			result.apart = append(result.apart, pair)
			continue
		}

		result.runs += len(seeds)
		result.gaps = append(result.gaps, gapsIn(before, after, pair, seeds)...)
		// A file gives the same result for every seed, so one seed is enough.
		if len(seeds) < len(after.runs[pair]) && !isFile(pair.workload) {
			result.partly = append(result.partly, pair)
		}

		lostInput := false
		for _, seed := range seeds {
			id := runID{pair, seed}
			missingBefore, missingNow := before.missingInputs[id], after.missingInputs[id]
			result.withoutInput += oneIf(len(missingNow) > 0)
			isNew := func(input string) bool { return !slices.Contains(missingBefore, input) }
			lostInput = lostInput || slices.ContainsFunc(missingNow, isNew)

			isUnrecorded := before.records[id].Topics == nil && after.records[id].Topics != nil
			result.unrecorded = result.unrecorded || isUnrecorded && causes == nil
		}

		for _, diff := range differences(before.totals(pair, seeds), after.totals(pair, seeds)) {
			diff.Workload, diff.Strategy = pair.workload, pair.strategy
			// A rule that has lost its input no longer applies. What that saves
			// is no improvement.
			if lostInput && diff.Verdict == better {
				diff.Verdict = other
			}
			// Other topics or members make a figure neither better nor worse.
			if causes != nil {
				diff.Verdict = other
			}
			result.differences = append(result.differences, diff)
		}
	}

	for _, k := range before.order {
		if after.runs[k] == nil {
			result.missing = append(result.missing, k)
		}
	}
	return result
}

// compare compares a metric's old and new values for the same seeds, and
// returns nil if they do not differ. It reports any change in a deterministic
// metric. A change in time or memory must be statistically significant.
func (f *figure) compare(was, is []float64) *difference {
	diff := &difference{
		Figure: f.name, Before: stats.Median(was), Now: stats.Median(is), Seeds: len(was), Verdict: other, figure: f,
	}
	ups, downs := 0, 0
	for i := range was {
		switch {
		case is[i] > was[i]:
			ups++
		case is[i] < was[i]:
			downs++
		}
	}
	diff.Changed = ups + downs

	if f.kind == cost {
		// A median of 0 means that the metric was not measured.
		diff.P = mannWhitney(was, is)
		if diff.P >= alpha || diff.Before == 0 || diff.Now == 0 {
			return nil
		}

		// Single measurements are noisy, so the medians decide the direction.
		ups, downs = 0, 1
		if diff.Now > diff.Before {
			ups, downs = 1, 0
		}
	}

	switch {
	case diff.Changed == 0:
		return nil
	case !f.lower && !f.higher: // neither direction is the better one
	case ups > 0 && downs > 0:
		diff.Verdict = mixed
	case (ups > 0) == f.higher:
		diff.Verdict = better
	default:
		diff.Verdict = worse
	}
	return diff
}

func (c *comparing) interrupted() bool {
	return len(c.after.order) < len(c.suite.Workloads)*len(c.suite.Strategies)
}

// settle compares the finished runs, so that all outputs have the doubts.
func (c *comparing) settle() {
	c.contrast = compare(c.before, c.after)
	if c.interrupted() { // the unfinished runs are not missing
		c.contrast.missing = nil
	}
	if c.contrast.runs > 0 {
		for _, g := range c.contrast.gaps {
			c.doubts.Add("not compared: " + g.String())
		}
		for _, text := range c.contrast.additions(c.before.name) {
			c.note(text)
		}
	}
}

func (c *comparing) end() error {
	result := c.contrast
	if result.runs == 0 {
		if c.interrupted() {
			return nil
		}
		return c.nothingCompared()
	}
	gaps := slices.Concat(result.unmatched(), result.gaps)
	if err := c.print(result, len(gaps) == 0); err != nil {
		return err
	}
	if c.failWorse {
		return errors.Join(result.err(c.before.name), gapError(c.before.name, gaps))
	}
	return nil
}

// nothingCompared returns the error for a baseline that has none of the runs.
func (c *comparing) nothingCompared() error {
	const format = "nothing was compared: %s; use the same names and seeds, or save a new baseline"
	cause := output.Clean(c.before.whyAbsent(runID{c.after.order[0], c.first}))
	if c.failWorse {
		return cmdutil.Assertion(format, cause)
	}
	return fmt.Errorf(format, cause)
}

// err returns an error if any figure other than time and memory got worse.
func (c *contrast) err(name string) error {
	var messages []string
	for i := range c.differences {
		d := &c.differences[i]
		if d.figure.kind != cost && (d.Verdict == worse || d.Verdict == mixed) {
			messages = append(messages, fmt.Sprintf("%s: %s: %s changed from %s to %s",
				d.Workload, d.Strategy, d.Figure, d.figure.format(d.Before), d.figure.format(d.Now)))
		}
	}

	n := len(messages)
	if n == 0 {
		return nil
	}
	return cmdutil.Assertion("%s than in %s:\n  %s",
		words.Count(n, "figure")+map[bool]string{true: " is worse", false: " are worse"}[n == 1],
		name, strings.Join(words.First(messages, maxListed), "\n  "))
}

// ownFigures replace the plain figures in a comparison of two results whose
// policy has a known optimum.
var ownFigures = []struct {
	figure
	known    func(*bench.Total) bool
	replaces []string
}{
	{
		figure{name: "policy_regret", title: "OWN REGRET", lower: true,
			of: func(t *bench.Total) float64 { return t.Policy.Regret }},
		func(t *bench.Total) bool { return t.Policy.Known },
		[]string{"regret", "regret_ratio"},
	},
	{
		figure{name: "policy_excess", title: "OWN EXCESS", lower: true,
			of: func(t *bench.Total) float64 { return float64(t.Policy.Excess) }},
		func(t *bench.Total) bool { return t.Policy.Known && !t.Policy.Bound },
		[]string{"excess"},
	},
}

// allFigures returns every figure that a comparison may use.
func allFigures() []figure {
	all := slices.Clone(figures)
	for _, own := range ownFigures {
		all = append(all, own.figure)
	}
	return all
}

// differences compares two results of one workload and strategy, seed by seed.
func differences(was, is []bench.Total) (list []difference) {
	compared, replaced := comparedFigures(slices.Concat(was, is))
	lessSound := false
	for i := range was {
		lessSound = lessSound || is[i].Unassigned > max(0, was[i].Unassigned) ||
			is[i].Policy.Violations > max(0, was[i].Policy.Violations) || is[i].Fallbacks > max(0, was[i].Fallbacks)
	}
	for i := range compared {
		f := &compared[i]
		before := f.values(was)
		d := f.compare(before, f.values(is))
		if d == nil || slices.Contains(before, notSaved) {
			continue
		}
		if slices.Contains(replaced, f.name) || lessSound && d.Verdict == better {
			d.Verdict = other
		}
		list = append(list, *d)
	}
	return list
}

// comparedFigures returns the figures to compare, and the names of those that
// get no verdict because one of [ownFigures] does.
func comparedFigures(totals []bench.Total) (compared []figure, replaced []string) {
	compared = slices.Clone(figures)
	for _, own := range ownFigures {
		if !slices.ContainsFunc(totals, func(t bench.Total) bool { return !own.known(&t) }) {
			compared = append(compared, own.figure)
			replaced = append(replaced, own.replaces...)
		}
	}
	return compared, replaced
}

func (f *figure) values(totals []bench.Total) []float64 {
	list := make([]float64, len(totals))
	for i := range totals {
		list[i] = f.of(&totals[i])
	}
	return list
}
