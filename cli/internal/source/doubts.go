package source

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Runner simulates cases, and collects the doubts and notes about the results.
type Runner struct {
	Doubts *doubt.List
	Note   func(text string)
}

// Run simulates a case with one strategy, and passes the result to examine. It
// also passes the inputs that the strategy reads but does not get. If examine
// calls the assignor again with its context, any new doubts are added too.
func (r Runner) Run(
	ctx context.Context, s *Case, tested specs.Strategy,
	examine func(ctx context.Context, result *simulation.Result, missing []string) error,
) error {
	result, err := simulation.Run(ctx, &s.Scenario, tested.Spec, tested.Assignor)
	if err != nil {
		return err
	}

	ctx, rerunDoubts := preview.Reruns(ctx, tested.Spec, result.Doubts)
	missing := r.Review(ctx, s, tested, result)
	if err := examine(ctx, result, missing); err != nil {
		return err
	}
	r.AddDoubts(s, rerunDoubts())
	return nil
}

// Review adds the doubts and notes about a strategy's result. It returns the
// inputs that the strategy reads but does not get.
func (r Runner) Review(ctx context.Context, s *Case, tested specs.Strategy, result *simulation.Result) []string {
	missing, doubts := s.Doubts(ctx, tested.Assignor, result)
	r.AddDoubts(s, doubts)
	for _, text := range s.Notes(tested.Assignor, result) {
		r.Note(text)
	}
	return missing
}

// AddDoubts adds doubts about a case, each with the case's name.
func (r Runner) AddDoubts(s *Case, doubts []string) {
	for _, text := range doubts {
		r.Doubts.Add(Prefix(s.Name) + text)
	}
}

const lagInput = "signal " + strategy.SignalLag

// Doubts returns the names of the inputs that an assignor reads but gets in no
// step, and all doubts about its steps. Those also cover fallbacks, and inputs that
// only stand in for a real group's.
func (s *Case) Doubts(
	ctx context.Context, assignor strategy.Assignor, result *simulation.Result,
) (names, doubts []string) {
	spec, steps := result.Strategy, result.Steps
	ctx = guard.ForStrategy(ctx, spec)
	groups, probed := survey(assignor, result)

	doubts = append(s.inputDoubts(), s.unlikeLeader(ctx, spec, assignor, steps)...)
	doubts = append(doubts, result.Doubts...)
	if slices.ContainsFunc(steps, func(s simulation.Step) bool { return s.Fallback != "" }) {
		doubts = append(doubts, FallbackDoubt(spec))
	}

	if n := steps[len(steps)-1].Metrics.Policy.Split; n > 0 {
		doubts = append(doubts, SplitDoubt(spec, n))
	}

	// A leader measures only declared signals, so more input would not help
	// here.
	for _, signal := range preview.Undeclared(ctx, assignor, probed...) {
		names = append(names, diagnose.UndeclaredPrefix+signal)
		doubts = append(doubts, "strategy "+spec+" reads the signal "+signal+
			", and gets it neither here nor in a live group; "+diagnose.DeclareAdvice)
	}

	absent := diagnose.Absent(diagnose.Reads(assignor), groups...)
	absent = append(absent, diagnose.AbsentOfTopics(assignor, groups...)...)

	// One doubt about the missing load reports replaces those about each
	// signal.
	if note := s.unmeasured(spec, assignor, result); note != "" {
		names = append(names, "measured load")
		doubts = append(doubts, note)
		absent = slices.DeleteFunc(absent, func(name string) bool {
			return workload.IsSignal(strings.TrimPrefix(name, "signal "))
		})
	}

	// Unknown lags count as 0, so the signal can be present but incomplete.
	getsLag := slices.Contains(diagnose.Reads(assignor), lagInput) && !slices.Contains(absent, lagInput)
	if getsLag && s.Origin != nil && s.Origin.unknownLags > 0 {
		absent = append(absent, "the lag of "+words.Count(s.Origin.unknownLags, "partition"))
	}
	if len(absent) == 0 {
		return names, doubts
	}

	note := MissingDoubt(spec, absent)
	if slices.Contains(absent, "signal "+strategy.SignalLoadBacklog) {
		note += ". Without a backlog, no member counts as being behind, however high its utilisation"
	}
	if s.HasPods() && s.Scenario.HostLabel == "" && slices.ContainsFunc(absent, isLabel) {
		note += ". To put each member's pod into a label, add --host-label KEY"
	}
	names = append(names, absent...)
	doubts = append(doubts, note)
	return names, doubts
}

// survey returns the few states of a result that show which inputs it has, and
// those that [preview.Undeclared] would choose among all.
func survey(assignor strategy.Assignor, result *simulation.Result) (witnesses, probed []*strategy.Group) {
	var found diagnose.Witnesses
	var candidates []int
	declared := strategy.SignalsOf(assignor)
	for i, step := range result.Expand(simulation.Members) {
		found.Add(assignor, step.Group)
		if preview.CanProbe(step.Group, declared) {
			candidates = append(candidates, i)
		}
	}

	for _, i := range preview.Probed(candidates) {
		probed = append(probed, result.Step(i, simulation.Owners).Group)
	}
	return found.States, probed
}

func isLabel(input string) bool { return strings.HasPrefix(input, strategy.InputLabels) }

// inputDoubts returns the doubts that apply to any strategy.
func (s *Case) inputDoubts() (doubts []string) {
	if s.Origin != nil && len(s.Origin.roles) > 0 && s.roles == nil {
		doubts = append(doubts, "a deploy is under way; this preview assumes that no member waits for another")
	}
	return doubts
}

// MissingDoubt says that a strategy reads inputs that are missing.
func MissingDoubt(spec string, names []string) string {
	return "strategy " + spec + " uses what is missing here: " + strings.Join(names, ", ")
}

// SplitDoubt says that a strategy ends with units that have several owners.
func SplitDoubt(spec string, units int) string {
	return "strategy " + spec + " splits " + words.Count(units, "unit") + " that should have one owner each. " +
		"One member must subscribe to all topics of a unit, and be eligible for all its partitions"
}

// FallbackDoubt says that a fallback has decided in a strategy's place.
func FallbackDoubt(spec string) string {
	return "strategy " + spec + " failed, and its fallback decided, so some figures are the fallback's"
}

// These match the variables of assertions that rest on lags, and on weights.
var (
	lagVariables    = regexp.MustCompile(`\.lag\b`)
	weightVariables = regexp.MustCompile(`\.(weight|load)\b|(^|[^.\w])(max|min|mean|skew|cv|jain)\b`)
)

// LagDoubts returns a doubt for each assertion that takes unknown lags of a real
// group for 0. A scenario cannot tell those from measured ones.
func (s *Case) LagDoubts() (doubts []string) {
	g := &s.Scenario.Group
	if s.Origin == nil || s.Origin.unknownLags == 0 || !diagnose.Has(g, lagInput) {
		return nil
	}
	weighted := diagnose.Has(g, strategy.InputWeights)
	for _, a := range s.Scenario.Assertions {
		if lagVariables.MatchString(a.String()) || weighted && weightVariables.MatchString(a.String()) {
			doubts = append(doubts, fmt.Sprintf("assertion %s: the lag of %s is unknown, and counts as 0",
				a, words.Count(s.Origin.unknownLags, "partition")))
		}
	}
	return doubts
}
