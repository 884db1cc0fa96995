package source

import (
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/cluster/live"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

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
