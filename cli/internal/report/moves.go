package report

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/judge"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/simulation"
)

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
