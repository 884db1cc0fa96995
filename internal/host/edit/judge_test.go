package edit

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

// In each case, the edit leaves partition 0 unread and assigns the others.
func TestDropped(t *testing.T) {
	table, err := strategy.Tabulate(&strategy.Group{
		Topics:  []strategy.Topic{{Name: "orders", Partitions: 3}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"orders"}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	limit := strategy.Unassigned{Topic: "orders", Reason: strategy.ReasonLimit}
	ineligible := strategy.Unassigned{Topic: "orders", Reason: strategy.ReasonIneligible}
	intended := ineligible
	intended.Intended = true
	for name, c := range map[string]struct {
		read   []int
		unread strategy.Unassigned
		want   int
	}{
		"a lower limit":         {[]int{0, 1, 2}, limit, 1},
		"an exchange by limit":  {[]int{0, 1}, limit, 0},
		"an exchange by a rule": {[]int{0, 1}, ineligible, 1},
		"unread before":         {[]int{1, 2}, ineligible, 0},
		"intended":              {[]int{0, 1, 2}, intended, 0},
	} {
		a := table.Assignment([]int32{strategy.NoOwner, 0, 0})
		a.Unassigned = []strategy.Unassigned{c.unread}
		got := Dropped(table, &a, func(i int) bool { return slices.Contains(c.read, i) })
		if len(got) != c.want {
			t.Errorf("%s: dropped %v, want %d partitions", name, got, c.want)
		}
	}
}
