package deploy

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestExplain(t *testing.T) {
	g := &strategy.Group{Topics: []strategy.Topic{{Name: "t", Partitions: 3}}}
	for i, id := range []string{"a", "b", "c", "x", "y", "z"} {
		m := strategy.Member{ID: id, Topics: []string{"t"}, Draining: i < 3}
		if m.Draining {
			m.Owned = []strategy.TopicPartitions{{Topic: "t", Partitions: []int32{int32(i)}}}
		}
		g.Members = append(g.Members, m)
	}
	roles := Roles{
		"a": {AwaitsSuccessor, ""}, "b": {Predecessor, "z"}, "c": {Predecessor, "y"},
		"x": {AwaitsPredecessor, ""}, "y": {Successor, "c"}, "z": {Successor, "b"},
	}
	roles.Show(g.Members)
	assignor := strategy.Cooperative(sticky.Assignor{})
	a, err := assignor.Assign(t.Context(), g)
	if err != nil {
		t.Fatal(err)
	}
	for p, want := range []string{"a is stopping, and keeps t-0", "its successor, z.", "its successor, y."} {
		of := strategy.TopicPartition{Topic: "t", Partition: int32(p)}
		e, err := strategy.Explain(t.Context(), assignor, g, &a, of)
		if err != nil {
			t.Fatal(err)
		}
		roles.Explain(&e)
		if !strings.Contains(e.Why, want) || e.Decided != decidedDeploy || len(e.Notes) != 4 {
			t.Errorf("got %q by %s with the notes %q, want %q", e.Why, e.Decided, e.Notes, want)
		}
		stops, starts := e.Find("a"), e.Find("x")
		if !stops.Draining || (stops.Barred == "") != (p == 0) || starts.Draining || starts.Barred != barredWaiting {
			t.Errorf("t-%d: the stopping member is %+v, and the new one %+v", p, stops, starts)
		}
	}
}
