package explanation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/specs"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategies/rules"
	_ "github.com/assignkit/assignkit/strategies/standard"
	"github.com/assignkit/assignkit/strategy"
)

const startingGroup = `
topics:
  orders: {partitions: 6, racks: [[x], [y]], signals: {load_work: [0.3, 0.1]}}
  payments: {partitions: 3, signals: {load_work: [0.2]}}
members:
  - {id: a, rack: x, labels: {tier: gold}, signals: {load_speed: 1}}
  - {id: b, rack: y, signals: {load_speed: 1}}
  - {id: c, instance: c, signals: {load_speed: 1}}
`

var everyEvent = []string{
	"join: 2",
	"join: {id: d, labels: {tier: gold}}",
	"join: {id: d, owned: {orders: [0, 1]}, generation: 1}",
	"leave: a",
	"leave: [b, c]",
	"restart: [a, c]",
	"deploy: '*'",
	"deploy: {members: '*', surge: 1}",
	"grow: {payments: 8}",
	"create: {clicks: 2}",
	"delete: payments",
	"set: {member: a, capacity: 0}",
	"set: {member: b, capacity: 0}",
	"set: {member: '[bc]', capacity: 0}",
	"set: {member: '*', capacity: 0}",
	"set: {member: b, capacity: 3}",
	"set: {member: a, topics: [orders]}",
	"set: {member: '[ab]', topics: [orders]}",
	"set: {member: '*', topics: [orders]}",
	"set: {member: '*', labels: {tier: gold}}, set: {member: a, labels: {tier: trial}}",
	"measure: {orders: {weights: [9, 1, 1], signals: {load_work: [0.7, 0.1, 0.1], load_backlog: [90, 0, 0]}}}",
	"relocate: {orders: {0: [y], 1: [x]}}",
}

func fewest(c strategy.Choice) *strategy.Member {
	best := cmp.Or(c.Owner, c.Members[0])
	for _, m := range c.Members {
		if c.Count(m) < c.Count(best) {
			best = m
		}
	}
	return best
}

func onlyEven(c strategy.Choice) *strategy.Member {
	if c.Partition%2 == 1 {
		return nil
	}
	return fewest(c)
}

// unexplained has constraints but gives no reasons, like a plugin.
type unexplained struct {
	strategy.Assignor
	strategy.Constrainer
}

func everyAssignor(t *testing.T) map[string]strategy.Assignor {
	must := func(a strategy.Assignor, err error) strategy.Assignor {
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	all := map[string]strategy.Assignor{"Choose": strategy.Choose("f", fewest)}
	for spec := range strings.FieldsSeq(`range range-even roundrobin sticky load uniform broker-range
		sticky?per_topic sticky?locality sticky?tolerance=2 sticky?cooperative range?cooperative load?cooperative`) {
		all[spec] = must(specs.Parse(spec))
	}
	for name, rule := range map[string]string{
		"eligible": `partition.topic != "payments" || member.labels.tier == "gold"`,
		"limit":    "3",
		"together": "partition.number",
	} {
		parse := func(more string) strategy.Assignor {
			return must(rules.Parse("r.yaml", fmt.Appendf(nil, "name: r\n%s: %s\n%s", name, rule, more)))
		}
		a := parse("")
		within := a.(strategy.Constrainer)
		all["rules/"+name] = a
		all["weights/"+name] = parse("weight: partition.number + 1")
		all["by load/"+name] = parse("balance: load")
		all["cooperative/"+name] = strategy.Cooperative(a)
		all["fallback/"+name] = strategy.Fallback(a, all["sticky"])
		all["unexplained/"+name] = unexplained{a, within}
		all["ChooseWithin/"+name] = strategy.ChooseWithin("f", within, fewest)
		all["declining/"+name] = strategy.ChooseWithin("f", within, onlyEven)
	}
	return all
}

func TestExplanationsAgreeWithTheSimulation(t *testing.T) {
	for name, a := range everyAssignor(t) {
		t.Run(name, func(t *testing.T) {
			for _, event := range everyEvent {
				s, err := simulation.Read("s.yaml", strings.NewReader(startingGroup+"events: ["+event+"]"))
				if err != nil {
					t.Fatal(err)
				}
				r, err := simulation.Run(t.Context(), s, name, a)
				if err != nil {
					t.Fatal(err)
				}
				for step := range r.Steps {
					checkStep(t, r, a, step)
				}
			}
		})
	}
}

func checkStep(t *testing.T, r *simulation.Result, a strategy.Assignor, step int) {
	s := &r.Steps[step]
	for _, topic := range s.Group.Topics {
		for p := range topic.Partitions {
			of := strategy.TopicPartition{Topic: topic.Name, Partition: p}
			x, err := Of(t.Context(), r, a, step, of)
			if err != nil {
				t.Fatal(err)
			}
			where := fmt.Sprintf("%s: %s-%d", s.Event, topic.Name, p)
			owner := ownerOf(s.Assignment.Members, of)
			if got := cmp.Or(x.Owner, x.For); got != owner {
				t.Errorf("%s: owner = %q, want %q", where, got, owner)
			}
			if want := fatesOf(s, of); !slices.Contains(want, x.Fate) {
				t.Errorf("%s: fate = %s, want one of %s", where, x.Fate, want)
			}
			want := constraintsOn(s, of, x)
			if owner != "" && slices.Contains(want, strategy.ObjectiveLimit) { // full members can still swap
				want = append(want, strategy.ObjectiveBalance, strategy.ObjectiveMovement)
			}
			if want != nil && !slices.Contains(want, x.Decided) {
				t.Errorf("%s: decided = %s, want one of %s: %s", where, x.Decided, want, x.Why)
			}
		}
	}
}

// fatesOf returns the fates that fit a step's moves.
func fatesOf(s *simulation.Step, of strategy.TopicPartition) (fates []strategy.Fate) {
	if s.WithheldFirst > 0 {
		fates = append(fates, strategy.FateWithheld)
	}
	if ownerOf(s.Assignment.Members, of) == "" {
		return append(fates, strategy.FateUnassigned)
	}
	for _, m := range s.Moved {
		switch {
		case m.Topic != of.Topic || m.Partition != of.Partition:
		case m.Kind == simulation.MoveForced:
			return append(fates, strategy.FateForced)
		default:
			return append(fates, strategy.FateMoved)
		}
	}
	return append(fates, strategy.FateKept, strategy.FatePlaced)
}

func isEligible(c strategy.Candidate) bool { return c.Barred == "" }

// constraintsOn returns what left the assignor no choice, or nil if it had one.
func constraintsOn(s *simulation.Step, of strategy.TopicPartition, x *Account) (bars []strategy.Objective) {
	for _, u := range s.Assignment.Unassigned {
		switch {
		case u.Topic != of.Topic || u.Partition != of.Partition:
		case u.Reason == strategy.ReasonIneligible && slices.ContainsFunc(x.Members, isEligible):
			return []strategy.Objective{strategy.ObjectivePreference} // only a function declines here
		case u.Reason == strategy.ReasonIneligible:
			return []strategy.Objective{strategy.ObjectiveEligibility}
		default:
			return []strategy.Objective{strategy.Objective(u.Reason)}
		}
	}
	if len(x.Members) == 1 {
		return []strategy.Objective{strategy.ObjectiveSubscription}
	}
	for _, c := range x.Members {
		if c.Member != cmp.Or(x.Owner, x.For) {
			bars = append(bars, c.Barred)
		}
	}
	if !slices.Contains(bars, "") {
		return bars
	}
	before := x.Find(x.Before)
	if before == nil || before == x.Holder() || before.Barred == "" || before.Barred == strategy.ObjectiveSubscription {
		return nil
	}
	return []strategy.Objective{before.Barred}
}
