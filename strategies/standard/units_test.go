package standard_test

import (
	"context"
	"testing"

	"github.com/assignkit/assignkit/strategies/load"
	rangeassign "github.com/assignkit/assignkit/strategies/range"
	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// joining assigns as range does, and has the optional interfaces of inner.
type joining struct {
	name  string
	inner strategy.Assignor
}

func (j joining) Name() string              { return j.name }
func (j joining) Unwrap() strategy.Assignor { return j.inner }

func (joining) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return rangeassign.Assignor{}.Assign(ctx, g)
}

type alone struct{ joining }

func (alone) Unit(*strategy.Group, *strategy.Topic, int32) string { return "" }

// Member a owns x-0 and x-1. Member b joins, and topic y is new. The assignor
// gives b both x-1 and y-1.
func TestCooperativeKeepsAJoinTogether(t *testing.T) {
	plain, err := rules.Parse("rules.yaml", []byte("name: plain"))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		assignor strategy.Assignor
		waits    bool
	}{
		"range":                   {rangeassign.Assignor{}, true},
		"a wrapper of sticky":     {joining{"mine", sticky.Assignor{}}, true},
		"a wrapper of rules":      {joining{"mine", plain}, true},
		"a user's own load":       {joining{"load", nil}, true},
		"it says that none joins": {alone{joining{"mine", nil}}, false},
		"sticky":                  {joining{"sticky", sticky.Assignor{}}, false},
		"load":                    {joining{"load", load.Assignor{}}, false},
		"rules":                   {joining{plain.Name(), plain}, false},
	} {
		topics := []string{"x", "y"}
		g := &strategy.Group{
			Topics: []strategy.Topic{{Name: "x", Partitions: 2}, {Name: "y", Partitions: 2}},
			Members: []strategy.Member{
				{ID: "a", Topics: topics, Owned: []strategy.TopicPartitions{{Topic: "x", Partitions: []int32{0, 1}}}},
				{ID: "b", Topics: topics},
			},
		}
		a, err := strategy.Cooperative(c.assignor).Assign(t.Context(), g)
		if err == nil {
			err = strategy.Validate(g, &a, strategy.ProtocolCooperative)
		}
		if waits := a.Count("b") == 0; err != nil || waits != c.waits || a.Count("a") != 2 {
			t.Errorf("%s: got %v and error %v; want y-0 for a, and y-1 to wait: %t", name, a.Members, err, c.waits)
		}
	}
}
