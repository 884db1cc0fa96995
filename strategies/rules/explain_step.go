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
	k, moved := slices.BinarySearchFunc(x.got.Moves, int32(x.number), func(m weighted.Move, i int32) int { return int(m.Partition - i) })
	if x.config.Locality && solverinput.ExplainLocality(x.e, moved && x.got.Moves[k].Reason == weighted.Localized) {
		return
	}
	if x.config.PerTopic {
		decided := solverinput.ExplainPerTopic(x.e)
		if decided {
			return
		}
	}
	if !moved {
		if x.e.Decided == strategy.ObjectiveUnknown {
			x.stays()
		}
		return
	}
	m := &x.got.Moves[k]
	switch m.Reason {
	case weighted.Joined:
		x.say(strategy.ObjectiveTogether, "%s has %s, because it has the partitions that must stay together with it.",
			x.name(x.holder), x.partition())
	case weighted.Made:
		x.say(strategy.ObjectiveLimit, "%s gets %s, to make room within another member's limit for a partition "+
			"that fits nowhere else.", x.name(x.holder), x.partition())
	case weighted.Shed, weighted.Swapped, weighted.Chained, weighted.Divided:
		x.say(strategy.ObjectiveBalance, "%s moves from %s to %s because %s had more than its share.%s%s",
			x.partition(), x.name(m.Giver), x.name(m.To), x.name(m.Member), how(m.Reason), x.loads(m))
	case weighted.Pulled:
		x.say(strategy.ObjectiveBalance, "%s moves from %s to %s because %s had less than its share.%s",
			x.partition(), x.name(m.Giver), x.name(m.To), x.name(m.Member), x.loads(m))
	case weighted.Returned:
		x.say(strategy.ObjectiveMovement, "%s goes to %s, so that another partition can stay with its owner.", x.partition(), x.name(m.To))
	default:
		if x.e.Decided == strategy.ObjectiveUnknown {
			x.e.Decided = strategy.ObjectiveBalance
			x.e.Why += " Unowned partitions are placed together, heaviest first."
		}
	}
}

// The "how" function returns a sentence that describes how the solver moved a
// partition to improve balance.
func how(r weighted.Reason) string {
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
func (x *explainer) say(o strategy.Objective, format string, args ...any) {
	if before := x.e.Find(x.e.Before); before != nil && before.Barred != "" && x.e.Before != x.name(x.holder) {
		x.e.Why += " " + fmt.Sprintf(format, args...)
		return
	}
	x.e.Decided, x.e.Why = o, fmt.Sprintf(format, args...)
}

func (x *explainer) name(m int32) string {
	if m < 0 {
		return "nobody"
	}
	return x.t.Group.Members[m].ID
}

func (x *explainer) partition() string { return fmt.Sprintf("%s-%d", x.e.Topic, x.e.Partition) }

// loads describes how a solver step changed the loads of the old and new
// owners.
func (x *explainer) loads(m *weighted.Move) string {
	number := func(load int64) string {
		if x.p.Weight == nil {
			return brief(float64(load))
		}
		return brief(float64(load) * x.weightUnit)
	}
	if m.Giver < 0 {
		return ""
	}
	return fmt.Sprintf(" In that step the load of %s went from %s to %s, and the load of %s from %s to %s.",
		x.name(m.Giver),
		number(m.GiverLoad[0]), number(m.GiverLoad[1]), x.name(m.To), number(m.ToLoad[0]), number(m.ToLoad[1]))
}

// stays explains why a partition keeps its owner, although moving it would
// improve balance. It runs the solver again without the move limit, and then
// without the tolerance.
func (x *explainer) stays() {
	o := x.config.options(x.ctx)
	elsewhere := func(change func(*weighted.Options)) (to int32, moves bool, others int64) {
		other := o
		change(&other)
		r, err := weighted.Solve(x.ctx, x.p, other)
		if err != nil || r.Owner[x.number] < 0 {
			return x.holder, false, 0
		}
		return r.Owner[x.number], r.Owner[x.number] != x.holder, r.Voluntary - x.got.Voluntary
	}
	add := func(decided strategy.Objective, format string, args ...any) {
		x.e.Decided = decided
		x.e.Why += " " + fmt.Sprintf(format, args...)
	}
	if x.got.Stopped != "" && x.got.Stopped != weighted.StageRepacking {
		add(strategy.ObjectiveBudget, "The solver's work budget ran out before it found that move.")
		return
	}
	if o.MaxMoves != 0 {
		switch to, moves, others := elsewhere(func(o *weighted.Options) { o.MaxMoves = 0 }); {
		case moves:
			add(strategy.ObjectiveMaxMoves, "max_moves is %d; without that limit %s would get it.",
				max(0, o.MaxMoves), x.name(to))
			return
		case others > 0:
			add(strategy.ObjectiveMaxMoves,
				"max_moves is %d; without that limit this partition would still stay, but %d more would move.",
				max(0, o.MaxMoves), others)
			return
		}
	}
	if to, moves, _ := elsewhere(func(o *weighted.Options) { o.Strict = true }); moves {
		add(strategy.ObjectiveTolerance,
			"The difference is within the tolerance and hysteresis; without them, %s would get it.", x.name(to))
		return
	}
	if x.p.Prefer == nil && o.MaxMoves == 0 {
		add(strategy.ObjectiveBalance,
			"It also stays without tolerance, because moving it would not lower the highest load.")
		return
	}
	add(strategy.ObjectiveMovement, "It also stays without tolerance, because other moves even out the loads.")
}
