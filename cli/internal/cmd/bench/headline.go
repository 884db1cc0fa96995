package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// headline says which strategy moved least among those that stayed balanced. If
// none did, it describes the trade-off between moves and skew. It never leads
// with a strategy that another beats in both, and it names those that it cannot
// rank. It does not repeat the win of praised, which the opening has named
// already. With assertions, it ranks by moves the strategies that met them.
func (t *tables) headline(praised string) string {
	if !t.finished() {
		return "No strategy is ranked, because some runs did not finish."
	}

	// All these lists are sorted by moves, with the fewest first.
	all := t.standings()
	candidates := where(all, func(s standing) bool { return s.excluded == "" })
	balanced := where(candidates, standing.balanced)

	// Balance by one aim, such as partition counts, can hide a high skew.
	better := where(candidates, func(s standing) bool {
		return len(balanced) > 0 && s.moves <= balanced[0].moves && s.isEvener(balanced[0])
	})

	// A strategy without a rival gets the usual verdict on its balance.
	ignoresPolicy := func(s standing) bool { return t.ignoredPolicies(s.strategy) != "" }

	var sentences []string
	switch {
	case len(t.fails) > 0 && (len(candidates) > 1 || slices.ContainsFunc(candidates, ignoresPolicy)):
		sentences = append(sentences, t.byMoves(candidates))
	case len(better) > 0:
		sentences = append(sentences, t.upset(better[0], balanced[0]))
		sentences = append(sentences, evenerRival(candidates, better[0])...)
	case len(balanced) > 0:
		if balanced[0].strategy != praised {
			sentences = append(sentences, t.winner(balanced))
		}
		sentences = append(sentences, evenerRival(candidates, lastTied(balanced))...)
		if praised == "" {
			sentences = append(sentences, t.unevenRival(candidates, balanced)...)
		}
	case len(candidates) > 0:
		sentences = append(sentences, t.tradeOff(candidates))
	}

	var unranked []string
	for _, s := range all {
		switch {
		case s.excluded != "":
			if !t.partial { // or else the whole headline has named it
				unranked = append(unranked, s.strategy+" "+s.excluded)
			}
		case len(t.fails) == 0 && len(better) == 0 && len(balanced) > 0 && !s.uneven() && s.unknown != "":
			unranked = append(unranked, fmt.Sprintf("%s (moves %s, skew up to %s), because %s",
				s.strategy, output.Number(s.moves), output.Number(s.skew), s.unknown))
		}
	}
	if unranked != nil {
		sentences = append(sentences, "Not ranked: "+strings.Join(unranked, "; ")+".")
	}

	if sentences == nil {
		return ""
	}
	return output.Clean(strings.Join(sentences, " "))
}

// assertionVerdict says which strategies met the assertions. It returns "" if
// there are none, or if runs are missing.
func (t *tables) assertionVerdict() string {
	passed := where(t.standings(), func(s standing) bool { return !t.fails[s.strategy] })
	if len(t.fails) == 0 || !t.finished() {
		return ""
	}
	only := textIf(len(passed) > 0 && len(passed) < len(t.fails), "Only ")
	return output.Clean(only + cmp.Or(strategyNames(passed), "No strategy") + " met the assertions.")
}

// byMoves lists strategies, which are sorted by moves. It says which of them
// saved moves by missing their balance or by ignoring constraints.
func (t *tables) byMoves(list []standing) string {
	parts := make([]string, len(list))
	for i, s := range list {
		moves := cmp.Or(textIf(i == 0, "made "+t.moves(s)), output.Number(s.moves))
		caveat := cmp.Or(t.ignoredPolicies(s.strategy), textIf(s.uneven(), "did not stay balanced"))
		parts[i] = s.strategy + " " + moves + textIf(caveat != "", " ("+caveat+")")
	}
	return strings.Join(parts, ", ") + "."
}

// partialHeadline ranks all strategies again, without the workloads whose faults
// alone exclude one. It returns "" if there are none, or no others. Advice
// ignores this ranking, because the group may meet those workloads too.
func (t *tables) partialHeadline() string {
	var faulty []string
	for _, s := range t.sums() {
		var own []string
		for _, f := range t.faults(s.strategy) {
			own = append(own, f.workloads...)
		}
		if len(own) < len(t.suite.Workloads) && t.ignoredPolicies(s.strategy) == "" {
			faulty = append(faulty, own...)
		}
	}
	sound := t.workloadsBut(faulty)
	if faulty == nil || sound == nil || !t.finished() {
		return ""
	}

	suite := *t.suite
	suite.Workloads = nil
	rest := &tables{options: t.options, suite: &suite, partial: true}
	for _, name := range sound {
		suite.Workloads = append(suite.Workloads, bench.Workload{Name: name})
		rest.rows = append(rest.rows, t.of(name)...)
	}
	ranking := rest.headline("")
	return textIf(ranking != "", "In "+output.Clean(t.scope(sound))+": "+ranking)
}

// caveats names the strategies that split units or left partitions unread as
// intended. Either can save moves, but does not withhold a rank.
func (t *tables) caveats() (sentences []string) {
	for _, s := range t.sums() {
		split := t.findings(s.strategy, func(r *row) string {
			return textIf(r.sum().split > 0, "split units that should stay together,")
		})
		unread := t.findings(s.strategy, func(r *row) string {
			text := "left up to " + words.Count(s.intended, "partition") + " unread as intended"
			return textIf(r.sum().intended > 0, text)
		})
		if list := slices.Concat(split, unread); list != nil {
			sentences = append(sentences, output.Clean(s.strategy+" "+t.describe(list)+"."))
		}
	}
	return sentences
}

// finished reports whether all runs have a result.
func (t *tables) finished() bool {
	runs := 0
	for _, r := range t.rows {
		runs += len(r.totals)
	}
	return runs >= countRuns(t.suite)
}

// upset says that s has beaten the best balanced strategy, though it is not known to
// have reached its own optimum.
func (t *tables) upset(s, balanced standing) string {
	status := "has no verdict on its balance, because " + s.unknown
	if s.uneven() {
		status = "sometimes missed its own best balance"
	}
	return fmt.Sprintf("%s made %s, with a skew of up to %s. %s stayed balanced by its own aim and made %s, "+
		"but its skew reached %s. %[1]s %[7]s.", s.strategy, t.moves(s), output.Number(s.skew),
		balanced.strategy, output.Number(balanced.moves), output.Number(balanced.skew), status)
}

// lastTied returns the least even of the strategies with the fewest moves.
func lastTied(list []standing) standing {
	tied := where(list, func(s standing) bool { return s.moves == list[0].moves })
	return tied[len(tied)-1]
}

// evenerRival names the strategy with the lowest skew, if that is below the leader's.
func evenerRival(candidates []standing, leader standing) []string {
	s := slices.MinFunc(candidates, bySkew)
	if !s.isEvener(leader) {
		return nil
	}
	return []string{fmt.Sprintf("The skew reached %s with %s, but only %s with %s.",
		output.Number(leader.skew), leader.strategy, output.Number(s.skew), s.strategy)}
}

func bySkew(a, b standing) int { return cmp.Compare(a.skew, b.skew) }

// winner compares the balanced strategies, which are sorted by moves.
func (t *tables) winner(balanced []standing) string {
	first := balanced[0]
	best := where(balanced, func(s standing) bool { return s.moves == first.moves })
	stayed := "stayed balanced"
	ownAim := slices.ContainsFunc(balanced, func(s standing) bool { return s.ownAim })
	switch {
	case !ownAim && slices.ContainsFunc(t.rows, followsLoad): // even counts need not mean even work
		stayed += " by partition count"
	case !ownAim:
	case len(balanced) == 1:
		stayed += " by its own aim"
	default:
		stayed += ", each by its own aim"
	}
	switch len(balanced) {
	case 1:
		return fmt.Sprintf("%s %s, with %s.", first.strategy, stayed, t.moves(first))
	case len(best):
		return fmt.Sprintf("%s %s, and tied at %s.", strategyNames(best), stayed, t.moves(first))
	}
	next := balanced[len(best)]
	return fmt.Sprintf("Of the strategies that %s, %s moved least: %s, against %s for %s.",
		stayed, strategyNames(best), t.moves(first), output.Number(next.moves), next.strategy)
}

func followsLoad(r *row) bool { return r.totals[0].Policy.Balances == strategy.BalancesLoad }

// unevenRival describes the unbalanced strategy with the fewest moves, if it
// moved less than the winner or the winner has no balanced rival.
func (t *tables) unevenRival(candidates, balanced []standing) []string {
	uneven := where(candidates, standing.uneven)
	if len(uneven) == 0 {
		return nil
	}
	s := uneven[0]
	fault := "did not stay balanced"
	if s.ownAim {
		fault += " by its own aim"
	}
	switch {
	case s.moves < balanced[0].moves:
		if len(t.suite.Workloads) > 1 { // the worst skew may come from a workload that it has balanced
			fault += fmt.Sprintf(" in %d of %d runs", s.missed, s.runs)
		} else if !s.ownAim && balanced[0].isEvener(s) {
			fault += fmt.Sprintf(" (skew up to %s, against %s)", output.Number(s.skew), output.Number(balanced[0].skew))
		}
		return []string{fmt.Sprintf("%s made only %s, but %s.", s.strategy, output.Number(s.moves), fault)}
	case len(balanced) == 1:
		return []string{fmt.Sprintf("%s made %s, and %s.", s.strategy, output.Number(s.moves), fault)}
	}
	return nil
}

// tradeOff compares strategies of which none is known to be balanced.
func (t *tables) tradeOff(list []standing) string {
	fewest := list[0]
	evenest := slices.MinFunc(list, bySkew)
	opening := strategyNames(list) + " did not stay balanced."
	if slices.ContainsFunc(list, func(s standing) bool { return !s.uneven() }) {
		var names []string
		for _, s := range list {
			names = append(names, s.strategy+textIf(!s.uneven(), " ("+s.unknown+")"))
		}
		opening = "Balance is not proven for " + enumerate(names) + "."
	}

	text := fmt.Sprintf("%s %s made %s, with a skew of up to %s",
		opening, fewest.strategy, t.moves(fewest), output.Number(fewest.skew))
	switch {
	case len(list) == 1:
		return text + "."
	case !evenest.isEvener(fewest):
		others := where(list, func(s standing) bool { return s != fewest })
		if len(t.suite.Workloads) > 1 {
			return fmt.Sprintf("%s; %s had no lower total or worst skew, but single workloads may differ.",
				text, strategyNames(others))
		}
		return fmt.Sprintf("%s; %s did no better in either.", text, strategyNames(others))
	}
	return fmt.Sprintf("%s; %s made %s, but kept the skew to %s.",
		text, evenest.strategy, output.Number(evenest.moves), output.Number(evenest.skew))
}

// moves formats a strategy's moves, and says which runs they cover.
func (t *tables) moves(s standing) string {
	text := output.Number(s.moves) + " moves from live members"
	if s.moves == 1 {
		text = "1 move from a live member"
	}
	switch {
	case len(t.suite.Workloads) > 1 && t.partial:
		return text + " in total"
	case len(t.suite.Workloads) > 1:
		return text + " over all workloads and seeds"
	case t.suite.Seeds > 1:
		return "a median of " + text
	}
	return text
}

func where(list []standing, keep func(standing) bool) []standing {
	return slices.DeleteFunc(slices.Clone(list), func(s standing) bool { return !keep(s) })
}

func strategyNames(list []standing) string {
	var names []string
	for _, s := range list {
		names = append(names, s.strategy)
	}
	return enumerate(names)
}

// enumerate joins the first few items as in a sentence: "a, b and c".
func enumerate(items []string) string {
	const shown = 5
	last := len(items) - 1
	switch {
	case last < 1:
		return strings.Join(items, "")
	case last > shown:
		return words.List(items, shown)
	}
	return strings.Join(items[:last], ", ") + " and " + items[last]
}

// firstOf names the first of some workloads, and counts the others.
func firstOf(workloads []string) string {
	if len(workloads) == 1 {
		return workloads[0]
	}
	return workloads[0] + " and " + words.Count(len(workloads)-1, "other workload")
}
