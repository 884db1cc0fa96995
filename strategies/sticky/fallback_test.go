package sticky_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// An embedder inherits the traits of the assignor, but has its own Assign.
type embedder struct{ sticky.Assignor }

func (e embedder) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return e.Assignor.Assign(ctx, g)
}

// A member that keeps its partitions gets the list of the group that the
// assignor saw, which shows whether that group was a copy.
func TestFallbackSharesATablesGroupOnlyWithTheBuiltInAssignor(t *testing.T) {
	owned := []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{0}}}
	plain := &strategy.Group{
		Topics:  []strategy.Topic{{Name: "t", Partitions: 1}},
		Members: []strategy.Member{{ID: "a", Topics: []string{"t"}, Owned: owned}},
	}
	table, err := strategy.Tabulate(plain)
	if err != nil {
		t.Fatal(err)
	}

	for name, c := range map[string]struct {
		assignor strategy.Assignor
		group    *strategy.Group
		shares   bool
	}{
		"built in":           {sticky.Assignor{}, table.Group, true},
		"cooperative":        {strategy.Cooperative(sticky.Assignor{}), table.Group, true},
		"the caller's group": {sticky.Assignor{}, plain, false},
		"embedded":           {embedder{}, table.Group, false},
	} {
		a, err := strategy.Fallback(c.assignor).Try(t.Context(), c.group)
		if err != nil {
			t.Fatal(err)
		}
		if got := &a.Members["a"][0] == &owned[0]; got != c.shares {
			t.Errorf("%s: the assignor shares the group: %v, want %v", name, got, c.shares)
		}
	}
}
