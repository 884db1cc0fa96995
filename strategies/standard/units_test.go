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

// rangeWrapper assigns as range does, and has the optional interfaces of inner.
type rangeWrapper struct {
	name  string
	inner strategy.Assignor
}

func (j rangeWrapper) Name() string              { return j.name }
func (j rangeWrapper) Unwrap() strategy.Assignor { return j.inner }

func (rangeWrapper) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return rangeassign.Assignor{}.Assign(ctx, g)
}

// withoutUnits is a rangeWrapper that says no partitions belong together.
type withoutUnits struct{ rangeWrapper }

func (withoutUnits) Unit(*strategy.Group, *strategy.Topic, int32) string { return "" }

// Member a owns x-0 and x-1. Member b joins, and topic y is new. The assignor
// gives b both x-1 and y-1.
func TestCooperativeKeepsAJoinTogether(t *testing.T) {
	plain, err := rules.Parse("rules.yaml", []byte("name: plain"))
	if err != nil {
		t.Fatal(err)
	}
	cases := map[string]struct {
		assignor strategy.Assignor
		waits    bool // whether y-1 is withheld until x-1 is free
	}{
		"range":                {assignor: rangeassign.Assignor{}, waits: true},
		"a wrapper of sticky":  {assignor: rangeWrapper{name: "mine", inner: sticky.Assignor{}}, waits: true},
		"a wrapper of rules":   {assignor: rangeWrapper{name: "mine", inner: plain}, waits: true},
		"a user's own load":    {assignor: rangeWrapper{name: "load"}, waits: true},
		"it declares no units": {assignor: withoutUnits{rangeWrapper{name: "mine"}}},
		"sticky":               {assignor: rangeWrapper{name: "sticky", inner: sticky.Assignor{}}},
		"load":                 {assignor: rangeWrapper{name: "load", inner: load.Assignor{}}},
		"rules":                {assignor: rangeWrapper{name: plain.Name(), inner: plain}},
	}

	for name, c := range cases {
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
