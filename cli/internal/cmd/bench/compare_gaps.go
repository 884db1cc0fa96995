package bench

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/words"
)

// A gap is something that was not compared, and so may hide a regression.
type gap struct {
	key   // zero if the gap concerns all runs
	cause string
}

func (g gap) String() string {
	if g.key == (key{}) {
		return output.Clean(g.cause)
	}
	return output.Clean(g.workload + ": " + g.strategy + ": " + g.cause)
}

// mismatches says how the topics or the group differ, in the runs that both
// results have.
func mismatches(before, after *baseline) (causes []string) {
	for _, k := range after.order {
		for _, seed := range after.seeds(before, k) {
			if cause := mismatch(before, after, runID{k, seed}); cause != "" && !slices.Contains(causes, cause) {
				causes = append(causes, cause)
			}
		}
	}
	return causes
}

// gapsIn returns the gaps in the runs of k that both results have.
func gapsIn(before, after *baseline, k key, seeds []uint64) (list []gap) {
	add := func(cause string) {
		if !slices.Contains(list, gap{k, cause}) {
			list = append(list, gap{k, cause})
		}
	}
	if names := unsavedFigures(before.totals(k, seeds)); names != nil {
		add("the baseline has no value for " + enumerate(names))
	}
	for _, seed := range seeds {
		was := verdictOf(new(before.runs[k][seed]))
		is := verdictOf(new(after.runs[k][seed]))
		if was.Known && !is.Known {
			add("regret is no longer known")
		}
		if was.HasExcess() && !is.HasExcess() {
			add("excess is no longer known")
		}
		id := runID{k, seed}
		for _, name := range after.missingInputs[id] {
			if before.had(id, name) {
				add(name + " is now missing")
			}
		}
	}
	return list
}

// had reports whether a saved run is known to have had an input. Releases without
// leader_rack_misses listed no missing inputs, and several later ones neither
// topics nor undeclared signals. A missing input is a doubt in any case.
func (b *baseline) had(id runID, input string) bool {
	listed := b.runs[id.key][id.seed].LeaderRackMisses != notSaved &&
		!isUndeclared(input) && !diagnose.IsOfTopic(input)
	return listed && !slices.Contains(b.missingInputs[id], input)
}

// unsavedFigures names the figures that a total lacks, other than those that
// are optional in a baseline.
func unsavedFigures(totals []bench.Total) (names []string) {
	for _, f := range allFigures() {
		expected := slices.Contains(alwaysSaved, f.name) || slices.Contains(zeroIfAbsent, f.name)
		if expected && slices.Contains(f.values(totals), notSaved) {
			names = append(names, f.name)
		}
	}
	return names
}

// unmatched returns the gaps among the runs that the baseline lacks. A mere
// addition is no gap, but one that takes the place of a saved run is: it may be
// the same strategy or file under another name.
func (c *contrast) unmatched() (list []gap) {
	for _, k := range c.added {
		var replaced []string
		for _, old := range c.missing {
			switch {
			case old.workload == k.workload:
				replaced = append(replaced, old.strategy)
			case old.strategy == k.strategy && isFile(old.workload) && isFile(k.workload):
				replaced = append(replaced, old.workload)
			}
		}
		if replaced != nil {
			list = append(list, gap{k, "not in the baseline, whose " + enumerate(replaced) + " did not run"})
		}
	}
	for _, k := range c.apart {
		list = append(list, gap{k, "the baseline has other seeds"})
	}
	return list
}

// gapError returns an error that lists the gaps, or nil if there are none.
func gapError(file string, gaps []gap) error {
	if len(gaps) == 0 {
		return nil
	}
	var lines []string
	for _, g := range gaps {
		lines = append(lines, g.String())
	}
	return cmdutil.Assertion("the comparison with %s is incomplete; if the change is intended, save a new "+
		"baseline:\n  %s", file, strings.Join(words.First(lines, maxListed), "\n  "))
}

// whyAbsent says which part of a run's identity the baseline lacks, and what it
// has instead.
func (b *baseline) whyAbsent(id runID) string {
	var workloads, strategies, seeds []string
	for _, k := range b.order {
		workloads = append(workloads, k.workload)
		if k.workload == id.workload {
			strategies = append(strategies, k.strategy)
		}
	}
	for _, seed := range slices.Sorted(maps.Keys(b.runs[id.key])) {
		seeds = append(seeds, strconv.FormatUint(seed, 10))
	}
	switch {
	case seeds != nil:
		return fmt.Sprintf("%s has no seed %d, only %s, for %s", b.name, id.seed, enumerate(seeds), keys([]key{id.key}))
	case strategies != nil:
		return fmt.Sprintf("%s has no strategy %s, only %s, for %s", b.name, id.strategy, enumerate(strategies),
			id.workload)
	}
	slices.Sort(workloads)
	return fmt.Sprintf("%s has no workload %s, only %s", b.name, id.workload, enumerate(slices.Compact(workloads)))
}
