package strategytest

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// editedExplainer is a correct assignor whose explanations a function edits.
type editedExplainer struct {
	assignorFunc
	edit func(e *strategy.Explanation)
}

func (a editedExplainer) Explain(
	_ context.Context, g *strategy.Group, assignment *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	e, err := strategy.Derive(g, assignment, of, strategy.Terms{Assignor: a.Name()})
	a.edit(&e)
	return e, err
}

func TestEachFieldOfAnExplanationIsChecked(t *testing.T) {
	// t-0 moves from b to a, and c does not subscribe.
	group := decode(t, `{"topics":{"t":1},"members":[
		{"id":"a","topics":["t"]},
		{"id":"b","topics":["t"],"owned":{"t":[0]},"generation":8},
		{"id":"c"}]}`)
	type explanation = strategy.Explanation
	cases := map[string]struct {
		edit func(e *explanation)
		want string // a part of the fault; "" for none
	}{
		"correct":           {edit: func(*explanation) {}},
		"panics":            {edit: func(*explanation) { panic("bug") }, want: "t-0: panic: bug"},
		"another topic":     {edit: func(e *explanation) { e.Topic = "u" }, want: "wrong partition, u-0"},
		"another partition": {edit: func(e *explanation) { e.Partition = 1 }, want: "wrong partition, t-1"},
		"no Decided":        {edit: func(e *explanation) { e.Decided = "" }, want: `Decided ("")`},
		"no Why":            {edit: func(e *explanation) { e.Why = "" }, want: `Why ("")`},
		"no Assignor":       {edit: func(e *explanation) { e.Assignor = "" }, want: `Assignor ("")`},
		"too few members":   {edit: func(e *explanation) { e.Members = e.Members[:2] }, want: "lists 2 members"},

		"Before": {edit: func(e *explanation) { e.Before = "c" }, want: `says moved, from "c" to "a"`},
		"Owner":  {edit: func(e *explanation) { e.Owner = "c" }, want: `says moved, from "b" to "c"`},
		"Fate":   {edit: func(e *explanation) { e.Fate = strategy.FateKept }, want: `expected moved, from "b" to "a"`},

		"Member":     {edit: func(e *explanation) { e.Members[0].Member = "b" }, want: `out of order: expected "a"`},
		"Says":       {edit: func(e *explanation) { e.Members[2].Says = "" }, want: `member "c": Says is empty`},
		"Partitions": {edit: func(e *explanation) { e.Members[0].Partitions = 2 }, want: "Partitions is 2"},
		"Load":       {edit: func(e *explanation) { e.Members[0].Load = 2 }, want: "Load is 2, but it has 1"},
		"Barred":     {edit: func(e *explanation) { e.Members[2].Barred = "" }, want: "contradicts its subscription"},
		"LoadThen":   {edit: func(e *explanation) { e.Members[1].LoadThen = 3 }, want: "LoadThen is 3"},
		"Effect":     {edit: func(e *explanation) { e.Members[1].Effect = "" }, want: `member "b": Effect is ""`},
	}

	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			faults := faultsOn("explained", Options{}, editedExplainer{good, c.edit}, group)

			checkFault(t, faults, c.want)
		})
	}
}

// The rule "valid" reports the assignment, and its explanation means nothing.
func TestInvalidAssignmentIsNotExplained(t *testing.T) {
	invalid := editedExplainer{spoiled(addStranger)().Assign, func(e *strategy.Explanation) { e.Why = "" }}

	faults := faultsOn("explained", Options{}, invalid, alike(1, 1))

	checkFault(t, faults, "")
}
