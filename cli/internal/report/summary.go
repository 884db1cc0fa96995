package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// A Summary is the sentence on one strategy's moves and balance over all steps.
type Summary struct {
	// Result needs the last step's full assignment. Of earlier assignments, only
	// the Stopped field and the unassigned partitions are read.
	Result  *simulation.Result
	Missing []string // the inputs that the strategy lacked
	Chance  *Chance  // nil unless figures vary with the order of member IDs
}

// Append writes the sentence. It gives spans where chance decides, and judges by
// the worst.
func (s Summary) Append(dst []byte, term output.Terminal) []byte {
	chance := cmp.Or(s.Chance, NewChance(s.Result))
	worst := chance.LeastEven
	last := LastStep(worst)
	pieces := []output.Cell{{Text: output.Clean(s.Result.Strategy), Style: output.Bold}, {Text: ": "}}
	add := func(text string) { pieces = append(pieces, output.Cell{Text: text}) }

	// Caveats come first, because they qualify all figures that follow.
	if len(s.Missing) > 0 {
		text := "input missing (" + output.Clean(strings.Join(s.Missing, ", ")) + ")"
		pieces = append(pieces, output.Cell{Text: text, Style: output.Bad}, output.Cell{Text: "; without it, "})
	}
	for _, text := range faults(worst, chance.Unassigned.Varies()) {
		pieces = append(pieces, output.Cell{Text: text, Style: output.Bad}, output.Cell{Text: "; "})
	}
	if n := judge.OfStep(last).Intended; n > 0 {
		add(fmt.Sprintf("%d unread as intended; ", n))
	}
	add(movesText(s.Result, chance))

	// The final balance alone would hide a worse one in an earlier step.
	events := worst.Steps[1:]
	switch skew := judge.Sum(events).Skew; {
	case len(events) > 1 && skew > last.Metrics.Skew:
		add(fmt.Sprintf("; skew up to %s on the way; in the end ", output.Number(skew)))
	case len(s.Result.Steps[0].Moved) > 0:
		add("; then ") // the balance is not that of the present assignment
	default:
		add(", ")
	}
	pieces = append(pieces, balance(last, chance)...)
	if n := Idle(last); n > 0 {
		pieces = append(pieces, output.Cell{Text: "; "}, output.Cell{Text: idleText(n, last), Style: output.Changed})
	}
	if text := stopped(s.Result.Steps); text != "" {
		pieces = append(pieces, output.Cell{Text: "; "}, output.Cell{Text: text, Style: output.Changed})
	}
	add(chance.rest())

	dst = term.Wrap(dst, pieces...)
	return append(dst, '\n')
}

// Idle counts the members that get no partition in a step. It leaves out draining
// members, and those that a partition is withheld for.
func Idle(s *simulation.Step) int {
	waiting := map[string]bool{}
	for _, u := range s.Assignment.Unassigned {
		if u.Reason == strategy.ReasonWithheld && u.For == "" {
			return 0 // a recorded step may not say who gets it
		}
		waiting[u.For] = true
	}

	idle := 0
	for i := range s.Group.Members {
		m := &s.Group.Members[i]
		if !m.Draining && !waiting[m.ID] && s.Assignment.Count(m.ID) == 0 {
			idle++
		}
	}
	return idle
}

// HasSurplus reports whether only more partitions help the idle members of a
// step. It is false under a policy, which may leave them idle on purpose.
func HasSurplus(s *simulation.Step) bool {
	idle, v := Idle(s), judge.OfStep(s)
	return idle > 0 && s.Metrics.Members-idle >= Partitions(s) && v.Plain && v.Even()
}

func idleText(idle int, s *simulation.Step) string {
	verb := "get"
	if idle == 1 {
		verb = "gets"
	}
	return fmt.Sprintf("%d of %s %s nothing", idle, words.Count(s.Metrics.Members, "member"), verb)
}

// faults describes a result's split units, fallbacks, unassigned partitions and
// broken constraints. atWorst says that other member IDs leave fewer unassigned.
func faults(r *simulation.Result, atWorst bool) (list []string) {
	last, ever := LastStep(r), judge.OfSteps(r.Steps)
	if n := judge.OfStep(last).Split; n > 0 {
		list = append(list, "splits "+words.Count(n, "unit")+" that should stay together")
	} else if ever.Split > 0 {
		list = append(list, "splits up to "+words.Count(ever.Split, "unit")+" in earlier steps")
	}

	var fallbacks []string
	for i := range r.Steps {
		if name := r.Steps[i].Fallback; name != "" {
			fallbacks = append(fallbacks, output.Clean(name))
		}
	}
	if n := len(fallbacks); n > 0 {
		names := strings.Join(slices.Compact(slices.Sorted(slices.Values(fallbacks))), ", ")
		steps := words.Count(len(r.Steps), "step")
		list = append(list, fmt.Sprintf("failed, so the fallback (%s) decided %d of %s", names, n, steps))
	}
	if n := unassigned(last); n > 0 && last.Metrics.Members > 0 {
		text := fmt.Sprintf("%d unassigned (%s)", n, whyUnassigned(last))
		if atWorst {
			text = "up to " + text
		}
		list = append(list, text)
	}
	if ever.Unassigned > judge.OfStep(last).Unassigned {
		list = append(list, fmt.Sprintf("up to %d unassigned in earlier steps", ever.Unassigned))
	}
	if ever.Violations > 0 {
		list = append(list, "breaks its own constraints")
	}
	return list
}

// stopped describes the steps in which the assignor stopped early; see
// [strategy.Assignment.Stopped].
func stopped(steps []simulation.Step) string {
	n, at := 0, ""
	for i := range steps {
		if s := steps[i].Assignment.Stopped; s != "" {
			n++
			at = s
		}
	}
	_, cause, other := strings.Cut(at, ": ")
	switch {
	case n == 0:
		return ""
	case other && len(steps) == 1:
		return cause
	case other:
		return fmt.Sprintf("%s in %d of %d steps", cause, n, len(steps))
	case len(steps) == 1:
		return "work budget ran out at " + at
	}
	return fmt.Sprintf("work budget ran out in %d of %d steps, last at %s", n, len(steps), at)
}

// balance describes how evenly the load is spread after a step.
func balance(s *simulation.Step, chance *Chance) []output.Cell {
	m := &s.Metrics
	if m.Members == 0 {
		return []output.Cell{{Text: "group is empty"}}
	}
	skew, v := "skew "+chance.Span(chance.Skew), judge.OfStep(s)
	switch {
	case !v.Sound() || v.Split > 0 || v.Even() && unassigned(s) > 0:
		return []output.Cell{{Text: skew}}
	case chance.Skew.Varies() && !v.Even():
		return []output.Cell{{Text: skew + ", at worst "}, verdictCell(v, m)}
	}
	return []output.Cell{{Text: skew + ", "}, verdictCell(v, m)}
}

// verdictCell puts the verdict on a sound assignment into words.
func verdictCell(v verdict.Verdict, m *strategy.Metrics) output.Cell {
	terms := " within its policy"
	switch {
	case v.Plain:
		terms = ""
	case m.Bound && !v.Constrained && v.Balances == strategy.BalancesPartitions:
		terms = " by partition count"
	}
	switch {
	case v.Even():
		return output.Cell{Text: "balanced" + terms, Style: output.Good}
	case !v.HasRegret():
		return output.Cell{Text: "no verdict: " + v.WhyUnknown()}
	case !v.Known:
		above := output.Number(100 * v.RegretRatio)
		return output.Cell{Text: "at most " + above + "% from the best balance", Style: output.Changed}
	}
	return output.Cell{Text: "unbalanced" + terms, Style: output.Changed}
}

// unassigned counts the partitions without an owner, whether or not a member
// subscribes to their topic. It excludes withheld and intended partitions.
func unassigned(s *simulation.Step) int {
	return judge.OfStep(s).Unassigned + Partitions(s) - s.Metrics.Partitions
}

// whyUnassigned returns the reason why partitions are unassigned. If there are
// several reasons, it gives the number of partitions for each.
func whyUnassigned(s *simulation.Step) string {
	const noSubscriber = strategy.Reason("no subscriber")
	counts := map[strategy.Reason]int{noSubscriber: Partitions(s) - s.Metrics.Partitions}
	for _, u := range s.Assignment.Unassigned {
		if !u.Intended {
			counts[u.Reason]++
		}
	}
	delete(counts, strategy.ReasonWithheld)
	var parts []string
	for _, reason := range slices.Sorted(maps.Keys(counts)) {
		switch n := counts[reason]; {
		case n == unassigned(s):
			return string(reason)
		case n > 0:
			parts = append(parts, fmt.Sprintf("%d %s", n, reason))
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "no reason given")
}

// Reason says why a partition has no owner, for a table's cell.
func Reason(u strategy.Unassigned) string {
	if u.Intended {
		return string(u.Reason) + ", intended"
	}
	return string(u.Reason)
}

// movesText describes the moves of a result.
func movesText(r *simulation.Result, chance *Chance) string {
	start := &r.Steps[0]
	if len(r.Steps) == 1 {
		return startSummary(start)
	}

	text := movement(chance)
	switch n := len(start.Moved); {
	case n > 0 && chance.Moves.Max == 0:
		text += ", after " + words.Count(n, "move") + " at the start"
	case n > 0:
		text += fmt.Sprintf(", and %d more at the start", n)
	}
	return text
}

// startSummary describes a simulation without events.
func startSummary(start *simulation.Step) string {
	if n := len(start.Moved); n > 0 {
		return fmt.Sprintf("%s at the start (%s)", ofAll(strconv.Itoa(n), start), reasons([]simulation.Step{*start}))
	}
	m := &start.Metrics
	return words.Count(m.Partitions-m.Unassigned, "partition") + " on " + words.Count(m.Members, "member")
}

// movement describes the numbers of moves and rebalances after step 0.
func movement(chance *Chance) string {
	events := chance.MostMoves.Steps[1:]
	t := Sum(events)
	span := chance.Span(chance.Moves)

	text := "nothing moves"
	switch moves := t.Moves(); {
	case moves == 0 && t.Placed > 0:
		text = fmt.Sprintf("%d newly placed", t.Placed)
	case moves > 0 && t.Steps == 1:
		text = ofAll(span, &events[0])
	case chance.Moves.Varies():
		text = span + " moves"
	case moves > 0:
		text = words.Count(moves, "move")
	case t.Rounds == 0:
		text += ", no rebalance"
	}
	if t.Rounds > 1 || t.Rounds == 1 && t.Steps > 1 {
		text += " in " + words.Count(t.Rounds, "rebalance")
	}
	if t.Moves() == 0 {
		return text
	}

	why := reasons(events)
	if chance.Moves.Varies() {
		text += byChance
		why = fmt.Sprintf("at worst %d: %s", t.Moves(), why)
	}
	text += " (" + why + ")"
	if t.Placed > 0 {
		text += fmt.Sprintf(", %d newly placed", t.Placed)
	}
	return text
}

func ofAll(moves string, s *simulation.Step) string {
	verb := "move"
	if moves == "1" {
		verb = "moves"
	}
	return fmt.Sprintf("%s of %s %s", moves, words.Count(Partitions(s), "partition"), verb)
}

// reasons says how many moves were forced, and how many the best balance did
// not need. If that is not known, it gives the number of voluntary moves. Moves
// count as needed only if they reach that balance.
func reasons(steps []simulation.Step) string {
	total := Sum(steps)
	verdict := judge.OfSteps(steps)
	all := "all "
	if total.Moves() == 1 {
		all = ""
	}
	reached := !slices.ContainsFunc(steps, func(s simulation.Step) bool {
		return s.Metrics.Voluntary > 0 && !judge.OfStep(&s).Even()
	})

	// Having no excess does not make the moves needed: a strategy can also move
	// too few partitions, or the wrong ones.
	var text string
	switch {
	case total.Voluntary == 0:
		return all + "forced"
	case verdict.Wasteful():
		text = wasteful(&total, verdict.Excess, reached)
	case verdict.Bound || !verdict.Frugal():
		text = fmt.Sprintf("%d voluntary", total.Voluntary)
	case total.Voluntary < verdict.VoluntaryMinimum:
		text = fmt.Sprintf("%d voluntary, balance needs %d", total.Voluntary, verdict.VoluntaryMinimum)
	case !reached:
		text = fmt.Sprintf("%d voluntary, not reaching balance", total.Voluntary)
	default:
		text = all + "needed"
		if total.Forced > 0 {
			text = fmt.Sprintf("%d needed for balance", total.Voluntary)
		}
	}

	if total.Forced > 0 {
		text = fmt.Sprintf("%d forced, %s", total.Forced, text)
	}
	return text
}

// wasteful divides voluntary moves, of which some were not needed.
func wasteful(total *Totals, excess int, reached bool) string {
	others := total.Voluntary - excess
	text := fmt.Sprintf("%d not needed", excess)
	switch {
	case others <= 0:
		return text
	case !reached: // moves count as needed only if they reach balance
		return text + ", " + words.Count(others, "other")
	case total.Forced > 0:
		return fmt.Sprintf("%d needed for balance, %s", others, text)
	}
	return fmt.Sprintf("%d needed, %s", others, text)
}
