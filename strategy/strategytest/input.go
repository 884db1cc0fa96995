package strategytest

import (
	"context"
	"fmt"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// checkInput checks that Assign does not modify the group.
func checkInput(c *checker) {
	for _, group := range c.groups {
		input, appended := withCanaries(group.Group)
		before := input.Clone()
		got := c.assignDirect(context.Background(), c.shared, testGroup{group.name, input})
		if got.err != nil {
			continue // checkAnswers reports errors
		}

		switch {
		case !reflect.DeepEqual(input, before):
			where := firstChange("Group", reflect.ValueOf(*before), reflect.ValueOf(*input))
			c.faultAt(group, problemf("Assign modified the group, in %s", where))
		case appended():
			c.faultAt(group, problemf("Assign appended to one of the group's slices in place"))
		}
	}
}

// firstChange returns the path to the first field in which two values differ.
func firstChange(path string, a, b reflect.Value) string {
	differs := func(x, y reflect.Value) bool {
		return x.CanInterface() && !reflect.DeepEqual(x.Interface(), y.Interface())
	}

	switch {
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			if differs(a.Field(i), b.Field(i)) {
				return firstChange(path+"."+a.Type().Field(i).Name, a.Field(i), b.Field(i))
			}
		}
	case a.Kind() == reflect.Slice && a.Len() == b.Len():
		for i := range a.Len() {
			if differs(a.Index(i), b.Index(i)) {
				return firstChange(fmt.Sprintf("%s[%d]", path, i), a.Index(i), b.Index(i))
			}
		}
	}
	return fmt.Sprintf("%s: %v became %v", path, a, b)
}

// withCanaries copies g and puts a marker value in the spare capacity of its
// members' slices. The returned function reports whether an append overwrote a
// marker.
func withCanaries(g *strategy.Group) (*strategy.Group, func() bool) {
	var canaries []func() bool
	copied := g.Clone()
	for i := range copied.Members {
		m := &copied.Members[i]
		m.Topics = addCanary(m.Topics, "\x00", &canaries)
		m.UserData = addCanary(m.UserData, 0xee, &canaries)
		for k := range m.Owned {
			m.Owned[k].Partitions = addCanary(m.Owned[k].Partitions, -77, &canaries)
		}
	}

	anyChanged := func() bool {
		return slices.ContainsFunc(canaries, func(changed func() bool) bool { return changed() })
	}
	return copied, anyChanged
}

// addCanary copies list, and stores mark just past the copy's length.
func addCanary[T comparable](list []T, mark T, canaries *[]func() bool) []T {
	if list == nil {
		return nil
	}

	full := make([]T, len(list)+1)
	copy(full, list)
	full[len(list)] = mark
	*canaries = append(*canaries, func() bool { return full[len(list)] != mark })
	return full[:len(list)]
}
