package strategy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
)

// Explainer is an optional interface for an [Assignor] that can explain its
// decisions. Without it, [Explain] infers an explanation from the group and the
// assignment.
type Explainer interface {
	// Explain explains the placement of one partition. The answer parameter is
	// the assignment that Assign returned for g. Explain must be deterministic
	// and safe for concurrent use, and must not modify or retain g or answer.
	// It may cost as much as a few calls of Assign. Most implementations call
	// [Derive] and then correct the result. If the group has no such partition,
	// Explain returns a [*GroupError].
	Explain(ctx context.Context, g *Group, answer *Assignment, of TopicPartition) (Explanation, error)
}

// Explain explains the placement of one partition. The answer parameter is the
// assignment that the assignor returned for g. An assignor that implements
// [Explainer] supplies the explanation. For any other assignor, Explain calls
// [Derive] and sets [Explanation.Derived]. A wrapper gets the explanation of
// the assignor that it wraps or embeds only if both assign the same.
//
// Explain returns a [*GroupError] if the group is invalid or has no such
// partition. A panic in the assignor is returned as an error.
func Explain(
	ctx context.Context, assignor Assignor, g *Group, answer *Assignment, of TopicPartition,
) (explanation Explanation, err error) {
	defer recoverPanic(&err)

	table, _, err := tabulateFor(g, of)
	if err != nil {
		return Explanation{}, err
	}
	answer = cmp.Or(answer, &Assignment{})

	if explainer, ok := assignor.(Explainer); ok {
		explanation, err = explainer.Explain(ctx, table.Group, answer, of)

		// The method may be inherited from an embedded assignor, which the
		// explanation then names. Its reasons need not be the wrapper's.
		inner := embeddedExplainer(assignor)
		if err != nil || inner == nil || explanation.Assignor != inner.Name() {
			return explanation, err
		}
		if sameName(assignor.Name(), inner.Name()) && assignsSame(ctx, assignor, inner, table, answer) {
			return explanation, nil
		}
		return explainWrapper(ctx, assignor, inner, table, answer, of)
	}

	// An Explainer further down the chain is reached one wrapper at a time.
	if _, ok := As[Explainer](assignor); ok {
		return explainWrapper(ctx, assignor, chain(assignor)[1], table, answer, of)
	}
	return deriveFor(ctx, assignor, table, answer, of)
}

// deriveFor infers an explanation within an assignor's constraints.
func deriveFor(ctx context.Context, a Assignor, t *Table, answer *Assignment, of TopicPartition) (Explanation, error) {
	within, err := ConstraintsOf(ctx, a, t)
	if err != nil {
		return Explanation{}, err
	}
	return Derive(t.Group, answer, of, Terms{Assignor: a.Name(), Derived: true, Within: within})
}

// partition returns a partition's group-wide number; see [Table].
func (t *Table) partition(of TopicPartition) (int, error) {
	topic, ok := t.Topic(of.Topic)
	if !ok {
		return 0, topicError(of.Topic, "is not among the group's topics")
	}
	if n := t.Group.Topics[topic].Partitions; of.Partition < 0 || of.Partition >= n {
		return 0, topicError(of.Topic, "has %d partitions, numbered from 0; there is no partition %d", n, of.Partition)
	}
	return t.Base(topic) + int(of.Partition), nil
}

// tabulateFor returns the group's table, and the number of one partition in it.
func tabulateFor(g *Group, of TopicPartition) (table *Table, number int, err error) {
	table, err = Tabulate(g)
	if err != nil {
		return nil, 0, err
	}
	number, err = table.partition(of)
	return table, number, err
}

// Explain reconstructs the wrapped assignor's result, in which no partition is
// withheld, and asks that assignor to explain it. Explain then adds whether an
// earlier round chose the new owner, or the partition waits for the next round.
func (c cooperative) Explain(
	ctx context.Context, g *Group, answer *Assignment, of TopicPartition,
) (Explanation, error) {
	table, number, err := tabulateFor(g, of)
	if err != nil {
		return Explanation{}, err
	}

	promised := table.promised()
	whole := table.withoutWithholding(answer)
	explanation, err := Explain(notePromises(ctx, promised != table.Group), c.inner, promised, &whole, of)
	if err != nil {
		return Explanation{}, err
	}

	// The inner assignor saw promised owners and no withholding. Restate the
	// outcome in terms of the real group and assignment.
	d := derivation{table: table, answer: answer, number: number}
	d.setFate(&explanation)
	if promisedTable, err := Tabulate(promised); err == nil && promisedTable.Keeper(number) >= 0 {
		explanation.promise(promised.Members[promisedTable.Keeper(number)].ID)
	}
	explanation.describeWithheld()
	return explanation, nil
}

// withoutWithholding returns the assignment in which withheld partitions are
// with their next owners, where those are named.
func (t *Table) withoutWithholding(assignment *Assignment) Assignment {
	whole := t.Assignment(t.intended(assignment))
	whole.Stopped = assignment.Stopped
	whole.UserData = assignment.UserData
	for _, u := range assignment.Unassigned {
		if u.Reason != ReasonWithheld || u.For == "" {
			whole.Unassigned = append(whole.Unassigned, u)
		}
	}
	return whole
}

// intended is like Owners, but counts a withheld partition as owned by the
// member that gets it in the next round.
func (t *Table) intended(assignment *Assignment) []int32 {
	owner := t.Owners(assignment)
	var members map[string]int32
	for k := range assignment.Unassigned {
		unassigned := &assignment.Unassigned[k]
		if unassigned.Reason != ReasonWithheld || unassigned.For == "" {
			continue
		}

		// Index the members only once a withheld partition needs it.
		if members == nil {
			members = t.memberIndexes()
		}

		member, known := members[unassigned.For]
		number, err := t.partition(TopicPartition{Topic: unassigned.Topic, Partition: unassigned.Partition})
		if err == nil && known {
			owner[number] = member
		}
	}
	return owner
}

// Explain delegates to the assignor that produced the assignment. To find that
// assignor, it reruns the assignors in order, without logging or calling
// OnFailure. The explanation's Notes list the assignors that failed.
func (f *FallbackAssignor) Explain(
	ctx context.Context, g *Group, answer *Assignment, of TopicPartition,
) (Explanation, error) {
	table, err := Tabulate(g)
	if err != nil {
		return Explanation{}, err
	}

	var notes []string
	quiet := *f
	quiet.Logger = slog.New(slog.DiscardHandler)
	quiet.OnFailure = func(x Failure) {
		notes = append(notes, fmt.Sprintf("%s returned no usable assignment (%s): %v", x.Assignor, x.Cause, x.Err))
	}

	var explanation Explanation
	result := quiet.try(ctx, g, table, lastResortName)
	if result.by != nil {
		explanation, err = Explain(ctx, result.by, g, answer, of)
	} else {
		terms := Terms{Assignor: lastResortName, Derived: true, Within: result.within}
		explanation, err = Derive(table.Group, answer, of, terms)
	}
	explanation.Notes = append(notes, explanation.Notes...)
	return explanation, err
}

// lastResortName is the name shown for [lastResort] in failures and
// explanations.
const lastResortName = "last resort"

// explainWrapper explains for a wrapper that has no Explain method of its own.
// The inner assignor's reasons hold only if it alone assigns the same.
func explainWrapper(
	ctx context.Context, outer, inner Assignor, table *Table, answer *Assignment, of TopicPartition,
) (Explanation, error) {
	if !assignsSame(ctx, outer, inner, table, answer) {
		explanation, err := deriveFor(ctx, outer, table, answer, of)
		note := fmt.Sprintf("%s wraps %s and may assign differently, so those reasons are left out",
			outer.Name(), inner.Name())
		explanation.Notes = append(explanation.Notes, note)
		return explanation, err
	}

	explanation, err := Explain(ctx, inner, table.Group, answer, of)
	if !sameName(outer.Name(), inner.Name()) {
		note := fmt.Sprintf("these are the reasons of %s, which assigns the same here; "+
			"its wrapper %s gives none of its own", inner.Name(), outer.Name())
		explanation.Notes = append(explanation.Notes, note)
	}
	return explanation, err
}

// assignsSame reports whether a wrapper's assignment is that of the inner
// assignor.
func assignsSame(ctx context.Context, outer, inner Assignor, table *Table, answer *Assignment) bool {
	// Running a FallbackAssignor would report its failures again, so go by
	// name.
	if fallbackIn(inner) != nil {
		return sameName(outer.Name(), inner.Name())
	}

	alone, err := inner.Assign(ctx, table.Group)
	return err == nil && slices.Equal(table.intended(&alone), table.intended(answer))
}

// embeddedExplainer returns the assignor from which a struct inherits its
// Explain method, or nil. Embedding is Go's shortest way to write a wrapper.
func embeddedExplainer(a Assignor) Assignor {
	wrapper := reflect.Indirect(reflect.ValueOf(a))
	if wrapper.Kind() != reflect.Struct {
		return nil
	}

	for field, value := range wrapper.Fields() {
		// Interface would panic on an unexported field.
		if !field.Anonymous || !field.IsExported() || !field.Type.Implements(reflect.TypeFor[Explainer]()) {
			continue
		}
		if inner, ok := value.Interface().(Assignor); ok {
			return inner
		}
	}
	return nil
}
