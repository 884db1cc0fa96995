package strategy_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/assignkit/assignkit/strategy"
)

// first is an assignor that gives all partitions of a topic to the first
// eligible member.
type first struct{}

func (first) Name() string { return "first" }

func (first) Assign(_ context.Context, g *strategy.Group) (strategy.Assignment, error) {
	t, err := strategy.Tabulate(g)
	if err != nil {
		return strategy.Assignment{}, err
	}

	owner := t.Unowned()
	for topic := range t.Group.Topics {
		if readers := t.Readers(topic); len(readers) > 0 {
			for i := t.Base(topic); i < t.Base(topic+1); i++ {
				owner[i] = readers[0]
			}
		}
	}
	return t.Assignment(owner), nil
}

// billing is a group whose second member owns a partition.
func billing() *strategy.Group {
	return &strategy.Group{
		Name: "billing", Generation: 5,
		Topics: []strategy.Topic{{Name: "orders", Partitions: 3}},
		Members: []strategy.Member{
			{ID: "billing-1", Topics: []string{"orders"}, Generation: strategy.NoGeneration},
			{
				ID: "billing-2", Topics: []string{"orders"}, Generation: 4,
				Owned: []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{2}}},
			},
		},
	}
}

// An assignor computes owners by using a Table's indexes. The Table then builds
// the assignment.
func ExampleTabulate() {
	answer, err := first{}.Assign(context.Background(), billing())
	fmt.Println(answer.Members, err)
	// Output: map[billing-1:[{orders [0 1 2]}] billing-2:[]] <nil>
}

// Cooperative withholds a partition for one round if another member owns it.
func ExampleCooperative() {
	a := strategy.Cooperative(first{})
	answer, err := a.Assign(context.Background(), billing())
	if err != nil {
		fmt.Println(err)
		return
	}

	fmt.Println(a.Name(), answer.Members["billing-1"])
	for _, u := range answer.Unassigned {
		fmt.Println(u.Topic, u.Partition, u.Reason)
	}
	// Output:
	// cooperative-first [{orders [0 1]}]
	// orders 2 withheld
}

// Validate lists every violation in an assignment.
func ExampleValidate() {
	answer := strategy.Assignment{Members: map[string][]strategy.TopicPartitions{
		"billing-1": {{Topic: "orders", Partitions: []int32{0, 3}}},
		"billing-3": {{Topic: "orders", Partitions: []int32{1}}},
	}}

	var invalid *strategy.InvalidError
	if err := strategy.Validate(billing(), &answer, strategy.ProtocolEager); errors.As(err, &invalid) {
		for _, v := range invalid.Violations {
			fmt.Println(v)
		}
	}
	// Output:
	// complete: orders-1: has no owner, but "billing-1" subscribes (assign it, or list it in Unassigned with a Reason)
	// complete: orders-2: has no owner, but "billing-1" subscribes (assign it, or list it in Unassigned with a Reason)
	// member: member "billing-2": has no entry in Members (add one, even if it is empty)
	// member: member "billing-3": is not in the group
	// partition: orders, member "billing-1": has no partition 3, only 0 to 2
}

// broken is an assignor that always fails.
type broken struct{ first }

func (broken) Assign(context.Context, *strategy.Group) (strategy.Assignment, error) {
	return strategy.Assignment{}, errors.New("the load service does not answer")
}

// Fallback reports an assignor's failure and uses the next assignor.
func ExampleFallback() {
	a := strategy.Fallback(broken{}, first{})
	a.Logger = slog.New(slog.DiscardHandler)
	a.OnFailure = func(f strategy.Failure) { fmt.Println(f.Group, f.Cause, "-", f.Err, "- next:", f.Next) }

	answer, err := a.Assign(context.Background(), billing())
	fmt.Println(len(answer.Members), err)
	// Output:
	// billing error - the load service does not answer - next: first
	// 2 <nil>
}

// Users can select and configure a registered assignor with a specification.
func ExampleRegister() {
	strategy.Register("first", strategy.Definition{
		Summary: "everything to the first member",
		New:     func(strategy.Spec) (strategy.Assignor, error) { return first{}, nil },
	})

	a, err := strategy.Parse("first?cooperative")
	if err != nil {
		fmt.Println(err)
		return
	}
	fmt.Println(a.Name(), strategy.ProtocolOf(a))

	_, err = strategy.Parse("fist")
	fmt.Println(err)
	// Output:
	// cooperative-first cooperative
	// unknown strategy "fist"; did you mean "first"?
}

// Measure reports an assignment's skew, distance from the optimum, and moves.
func ExampleMeasure() {
	g := billing()
	answer, err := first{}.Assign(context.Background(), g)
	if err != nil {
		fmt.Println(err)
		return
	}

	m, err := strategy.Measure(g, &answer)
	fmt.Println(m.Max, m.Min, "regret", m.Regret, "moved", m.Voluntary, "needed", m.VoluntaryMinimum, err)
	// Output: 3 0 regret 4 moved 1 needed 0 <nil>
}
