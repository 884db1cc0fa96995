package rules

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/strategies/internal/solverinput"
	"github.com/assignkit/assignkit/strategy"
)

// correct refines the result of [strategy.Derive] with details from the solver.
// It adds the step that moved the partition, or the reason why the partition
// stayed.
func (x *explainer) correct() {
	index, moved := slices.BinarySearchFunc(x.solved.Moves, int32(x.number), func(m weighted.Move, i int32) int {
		return int(m.Partition - i)
	})

	// Spread, Locality, PerTopic and Host change the order of the objectives,
	// which Derive does not know.
	if x.config.Locality {
		localized := moved && x.solved.Moves[index].Reason == weighted.Localized
		decided := solverinput.ExplainLocality(x.explanation, localized)
		if decided {
			return
		}
	}
	if x.config.PerTopic || x.spread != nil {
		decided := solverinput.ExplainPerTopic(x.explanation, x.spread != nil)
		if decided {
			return
		}
	}
	if x.config.Host != "" {
		decided := x.explainHosts()
		if decided {
			return
		}
	}

	if !moved {
		if x.explanation.Decided == strategy.ObjectiveUnknown {
			x.explainStay()
		}
		return
	}

	move := &x.solved.Moves[index]
	switch move.Reason {
	case weighted.Joined:
		x.say(strategy.ObjectiveTogether, "%s has %s, because it has the partitions that must stay together with it.",
			x.name(x.holder), x.partition())
	case weighted.Made:
		x.say(strategy.ObjectiveLimit, "%s gets %s, to make room within another member's limit for a partition "+
			"that fits nowhere else.", x.name(x.holder), x.partition())
	case weighted.Shed, weighted.Swapped, weighted.Chained, weighted.Divided:
		x.say(strategy.ObjectiveBalance, "%s moves from %s to %s because %s had more than its share.%s%s",
			x.partition(), x.name(move.Giver), x.name(move.To), x.name(move.Member),
			describeStep(move.Reason), x.loads(move))
	case weighted.Pulled:
		x.say(strategy.ObjectiveBalance, "%s moves from %s to %s because %s had less than its share.%s",
			x.partition(), x.name(move.Giver), x.name(move.To), x.name(move.Member), x.loads(move))
	case weighted.Returned:
		x.say(strategy.ObjectiveMovement, "%s goes to %s, so that another partition can stay with its owner.",
			x.partition(), x.name(move.To))
	default:
		if x.explanation.Decided == strategy.ObjectiveUnknown {
			x.explanation.Decided = strategy.ObjectiveBalance
			x.explanation.Why += " Unowned partitions are placed together, heaviest first."
		}
	}
}

// explainHosts reports whether the hosts account for the placement, and says so
// in the explanation.
func (x *explainer) explainHosts() bool {
	decided := solverinput.ExplainHosts(x.explanation, x.table.Group, x.config.Host)
	if decided || x.explanation.Decided != strategy.ObjectiveUnknown || x.solved.Stopped != "" {
		return decided
	}

	x.explanation.Decided = strategy.ObjectiveHosts
	x.explanation.Why += " " + fmt.Sprintf(solverinput.HostsOrOthers, x.config.Host)
	return true
}

// describeStep returns a sentence that describes how the solver moved a
// partition to improve balance.
func describeStep(r weighted.Reason) string {
	switch r {
	case weighted.Swapped:
		return " It got a lighter partition in return."
	case weighted.Chained:
		return " The new owner passed another partition on."
	case weighted.Divided:
		return " The partitions of both members were redistributed."
	}
	return ""
}

// say replaces the explanation's reason with the given text. If the previous
// owner was not allowed to keep the partition, the existing reason is kept and
// the text is appended.
func (x *explainer) say(objective strategy.Objective, format string, args ...any) {
	before := x.explanation.Find(x.explanation.Before)
	if before != nil && before.Barred != "" && x.explanation.Before != x.name(x.holder) {
		x.explanation.Why += " " + fmt.Sprintf(format, args...)
		return
	}

	x.explanation.Decided = objective
	x.explanation.Why = fmt.Sprintf(format, args...)
}

func (x *explainer) name(m int32) string {
	if m < 0 {
		return "nobody"
	}
	return x.table.Group.Members[m].ID
}

func (x *explainer) partition() string {
	return fmt.Sprintf("%s-%d", x.explanation.Topic, x.explanation.Partition)
}

// loads describes how a solver step changed the loads of the old and new
// owners.
func (x *explainer) loads(move *weighted.Move) string {
	number := func(load int64) string { return brief(float64(load) * x.weightUnit) }

	if move.Giver < 0 {
		return ""
	}
	return fmt.Sprintf(" In that step the load of %s went from %s to %s, and the load of %s from %s to %s.",
		x.name(move.Giver), number(move.GiverLoad[0]), number(move.GiverLoad[1]),
		x.name(move.To), number(move.ToLoad[0]), number(move.ToLoad[1]))
}

// explainStay explains why a partition keeps its owner, although moving it
// would improve balance. It runs the solver again without the move limit, and
// then without the tolerance.
func (x *explainer) explainStay() {
	options := x.config.options(x.ctx)

	// solveWith solves again with changed options. It returns the partition's
	// owner, whether that is another one, and how many more partitions move.
	solveWith := func(change func(*weighted.Options)) (to int32, moves bool, others int64) {
		changed := options
		change(&changed)
		result, err := weighted.Solve(x.ctx, x.input, changed)
		if err != nil || result.Owner[x.number] < 0 {
			return x.holder, false, 0
		}
		return result.Owner[x.number], result.Owner[x.number] != x.holder, result.Voluntary - x.solved.Voluntary
	}
	add := func(decided strategy.Objective, format string, args ...any) {
		x.explanation.Decided = decided
		x.explanation.Why += " " + fmt.Sprintf(format, args...)
	}

	if weighted.RanOut(x.solved.Stopped) {
		add(strategy.ObjectiveBudget, "The solver's work budget ran out before it found that move.")
		return
	}

	if options.MaxMoves != 0 {
		to, moves, others := solveWith(func(o *weighted.Options) { o.MaxMoves = 0 })
		switch {
		case moves:
			add(strategy.ObjectiveMaxMoves, "max_moves is %d; without that limit %s would get it.",
				max(0, options.MaxMoves), x.name(to))
			return
		case others > 0:
			add(strategy.ObjectiveMaxMoves,
				"max_moves is %d; without that limit this partition would still stay, but %d more would move.",
				max(0, options.MaxMoves), others)
			return
		}
	}

	to, moves, others := solveWith(func(o *weighted.Options) { o.Strict = true })
	relief := describeRelief(x.explanation)
	switch {
	case moves:
		add(strategy.ObjectiveTolerance,
			"The difference is within the tolerance and hysteresis; without them, %s would get it.", x.name(to))
	case relief == "":
		add(strategy.ObjectiveBalance,
			"It also stays without tolerance, and moving it would not lower the highest load.")
	case others > 0:
		add(strategy.ObjectiveTolerance, "%s, but the difference is within the tolerance and hysteresis; "+
			"without them, other moves even out the loads.", relief)
	default:
		add(strategy.ObjectiveUnknown, "%s, but the solver does not make that move, even without tolerance.", relief)
	}
}

// describeRelief says which move of the partition would lower the highest load
// most, or returns "" if none would. It reads the explanation's candidates, so
// that the sentence agrees with the figures that are shown beside it.
func describeRelief(e *strategy.Explanation) string {
	holder := e.Holder()
	load := "the highest load"
	var rest float64 // the highest ratio among the other members
	var best *strategy.Candidate
	for m := range e.Members {
		other := &e.Members[m]
		if other.Capacity > 0 && other.Capacity != 1 {
			load = "the highest load per capacity"
		}
		if other != holder {
			rest = max(rest, other.Ratio)
		}
		if other.Effect == strategy.EffectBetter && (best == nil || other.RatioThen < best.RatioThen) {
			best = other
		}
	}
	if best == nil {
		return ""
	}

	then := max(rest, holder.RatioThen, best.RatioThen)
	if then >= holder.Ratio {
		return ""
	}
	return fmt.Sprintf("Moving it to %s would lower %s from %s to %s",
		best.Member, load, brief(holder.Ratio), brief(then))
}
