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
	ctx context.Context, outer, inner Assignor, t *Table, answer *Assignment, of TopicPartition,
) (Explanation, error) {
	if !passesOn(ctx, outer, inner, t, answer) {
		e, err := deriveFor(ctx, outer, t, answer, of)
		e.Notes = append(e.Notes, fmt.Sprintf("%s wraps %s and may assign differently, so those reasons are left out",
			outer.Name(), inner.Name()))
		return e, err
	}
	e, err := Explain(ctx, inner, t.Group, answer, of)
	if !sameName(outer.Name(), inner.Name()) {
		e.Notes = append(e.Notes, fmt.Sprintf("these are the reasons of %s, which assigns the same here; "+
			"its wrapper %s gives none of its own", inner.Name(), outer.Name()))
	}
	return e, err
}

// passesOn reports whether a wrapper's assignment is that of the inner assignor.
func passesOn(ctx context.Context, outer, inner Assignor, t *Table, answer *Assignment) bool {
	if _, ok := As[*FallbackAssignor](inner); ok { // running it would report its failures again
		return sameName(outer.Name(), inner.Name())
	}
	alone, err := inner.Assign(ctx, t.Group)
	return err == nil && slices.Equal(t.intended(&alone), t.intended(answer))
}

// embeddedExplainer returns the assignor from which a struct inherits its
// Explain method, or nil. Embedding is Go's shortest way to write a wrapper.
func embeddedExplainer(a Assignor) Assignor {
	v := reflect.Indirect(reflect.ValueOf(a))
	if v.Kind() != reflect.Struct {
		return nil
	}
	for field, value := range v.Fields() {
		if !field.Anonymous || !field.IsExported() || !field.Type.Implements(reflect.TypeFor[Explainer]()) {
			continue
		}
		if inner, ok := value.Interface().(Assignor); ok {
			return inner
		}
	}
	return nil
}
