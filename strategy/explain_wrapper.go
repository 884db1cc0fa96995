package strategy

import (
	"context"
	"fmt"
	"reflect"
	"slices"
)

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
