package source

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/doubt"
	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/guard"
	"github.com/assignkit/assignkit/internal/host/describe"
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

	if s.Origin != nil && len(s.Origin.roles) > 0 && s.roles == nil {
		doubts = append(doubts, "a deploy is under way; this preview assumes that no member waits for another")
	}
	doubts = append(doubts, s.unlikeLeader(ctx, spec, assignor, steps)...)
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
	note += SignalAdvice(absent)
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

// unlikeLeader returns doubts about the inputs that an assignor gets in a preview of
// a real group, but that the group's leader would not give it.
func (s *Case) unlikeLeader(
	ctx context.Context, spec string, a strategy.Assignor, steps []simulation.Step,
) (doubts []string) {
	name := "Strategy " + output.Clean(spec)
	if s.needsUserData(a) && !preview.Reads(a, s.Scenario.UserDataFor) {
		doubts = append(doubts, name+" has no user data of the members here, so its UserData hook on this machine "+
			"stands in for them. The real assignment may differ.")
	}
	if s.Origin != nil && declaresRate(a) && s.Origin.unknownRates > 0 {
		doubts = append(doubts, name+" gets 0 for the unknown rate of "+
			words.Count(s.Origin.unknownRates, "partition")+".")
	}
	weighted := slices.ContainsFunc(s.Scenario.Group.Topics, func(t strategy.Topic) bool { return t.Weights != nil })
	if s.Origin != nil && weighted && readsWeights(ctx, a, steps[len(steps)-1].Group) {
		doubts = append(doubts, name+" reads weights, which are lags here. A real leader has no weights; "+
			"--weights none shows what it does.")
	}
	return doubts
}

// Notes names the inputs of a real group that any preview can only estimate.
func (s *Case) Notes(a strategy.Assignor, result *simulation.Result) (notes []string) {
	if s.needsUserData(a) && preview.Reads(a, s.Scenario.UserDataFor) && s.addsMembers(result) {
		notes = append(notes, "New members get their user data from this machine, so the real assignment may differ.")
	}
	if s.Origin != nil && declaresRate(a) && s.Origin.roughRates {
		notes = append(notes, fmt.Sprintf("Strategy %s gets rates from only %s, because a topic has no recent "+
			"timestamps.", output.Clean(result.Strategy), live.RateWatch))
	}
	return notes
}

// needsUserData reports whether an assignor's members send user data, and are real.
func (s *Case) needsUserData(a strategy.Assignor) bool {
	sendsData, _ := describe.HasHooks(a)
	return sendsData && (s.Origin != nil || s.Past != nil)
}

// readsWeights reports whether an assignor declares weights, or assigns g
// differently without them.
func readsWeights(ctx context.Context, a strategy.Assignor, g *strategy.Group) bool {
	if slices.Contains(strategy.InputsOf(a), strategy.InputWeights) {
		return true
	}
	if len(g.Members) == 0 {
		return false
	}
	probe := preview.ProbeOf(ctx, a)
	g = probe.Sample(preview.Declared(a, g))
	plain := g.Clone()
	for i := range plain.Topics {
		plain.Topics[i].Weights = nil
	}
	return probe.Differs(g, plain)
}

// addsMembers reports whether a step has a member that the input lacks.
func (s *Case) addsMembers(result *simulation.Result) bool {
	known := map[string]bool{}
	for _, m := range s.Scenario.Group.Members {
		known[m.ID] = true
	}
	return result.Ever(func(g *strategy.Group) bool {
		return slices.ContainsFunc(g.Members, func(m strategy.Member) bool { return !known[m.ID] })
	})
}

// idleAssumption describes a group whose input may hide members.
const idleAssumption = "no member is idle, although this input would omit one " +
	"(import the output of --describe --members --verbose)"

// IdleDoubts returns a doubt for each assertion that holds in an assignor's result,
// but fails if the group has idle members that the input omits.
func (s *Case) IdleDoubts(ctx context.Context, a strategy.Assignor, result *simulation.Result) []string {
	const condition = "if the group has idle members (~idle-N here), which the input omits"
	if s.Origin == nil || !s.Origin.MayHideIdle || len(s.Scenario.Assertions) == 0 {
		return nil
	}

	// With more members than partitions, some are idle under any strategy. Their IDs
	// sort last, where range and round robin have their idle members.
	scenario := s.Scenario
	members := slices.Clone(scenario.Group.Members)
	wanted := min(max(result.Steps[0].Metrics.Partitions, len(members))+1, simulation.MaxMembers/2)
	for i := 1; len(members) < wanted; i++ {
		members = append(members, strategy.Member{ID: "~idle-" + strconv.Itoa(i), Generation: strategy.NoGeneration})
	}
	scenario.Group.Members = members

	crowded, err := simulation.Run(ctx, &scenario, result.Strategy, a)
	if err != nil {
		return []string{fmt.Sprintf("strategy %s could not be checked %s: %v", result.Strategy, condition, err)}
	}

	failures, _, err := simulation.Assert(ctx, result, s.Scenario.Assertions)
	if err != nil {
		return nil // checking the result itself reports that
	}
	return s.Recheck(result, failures).On(ctx, crowded, condition)
}
