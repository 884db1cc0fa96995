package simulate

import (
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/simulation"
	"github.com/assignkit/assignkit/strategy"
)

// Both partition tables show why a partition is unassigned.
func TestUnassignedInTables(t *testing.T) {
	group := &strategy.Group{Topics: []strategy.Topic{{Name: "orders", Partitions: 2}}}
	first := simulation.Step{Event: "event", Group: group, Rounds: 1}
	last := first
	first.Assignment.Members = map[string][]strategy.TopicPartitions{"a": {{Topic: "orders",
		Partitions: []int32{0, 1}}}}
	last.Assignment.Unassigned = []strategy.Unassigned{{Topic: "orders", Partition: 1, Reason: strategy.ReasonLimit}}
	last.Assignment.Members = map[string][]strategy.TopicPartitions{"a": {{Topic: "orders", Partitions: []int32{0}}}}
	last.Moved = []simulation.Move{{Topic: "orders", Partition: 1, From: "a"}}
	r := &simulation.Result{Strategy: "s", Steps: []simulation.Step{first, last}}
	o := &options{}
	for _, test := range []struct {
		results []*simulation.Result
		want    string
	}{
		{[]*simulation.Result{r}, `event, before -> after:
MEMBER  BEFORE  AFTER  GAINED  LOST  PARTITIONS
a            2      1       -    -1  -orders:1

PARTITION  BEFORE      AFTER      MOVE
orders:1   a       ->  - (limit)  voluntary

`},
		{[]*simulation.Result{r, r}, `event, partitions per member:
MEMBER  s            s
a       2 -> 1 (-1)  2 -> 1 (-1)

PARTITION  s               s
orders:1   a -> - (limit)  a -> - (limit)

`},
	} {
		if got := string(o.appendChanges(nil, &outcomes{results: test.results}, output.FullNames(),
			output.Terminal{Width: 80})); got != test.want {
			t.Errorf("%d strategies:\n%s", len(test.results), got)
		}
	}
}
