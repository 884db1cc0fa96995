package load_test

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategy"
)

// Member a receives 30% more work than it can process, and has a backlog. In a
// running group, the members measure these signals.
func Example() {
	owns := func(id string, partitions ...int32) strategy.Member {
		owned := []strategy.TopicPartitions{{Topic: "orders", Partitions: partitions}}
		return strategy.Member{ID: id, Topics: []string{"orders"}, Owned: owned}
	}
	a, err := load.Assignor{}.Assign(context.Background(), &strategy.Group{
		Topics: []strategy.Topic{{Name: "orders", Partitions: 4, Signals: map[string][]float64{
			strategy.SignalLoadWork:    {0.8, 0.5, 0.1, 0.1},
			strategy.SignalLoadBacklog: {2, 1, 0, 0},
		}}},
		Members: []strategy.Member{owns("a", 0, 1), owns("b", 2, 3)},
	})
	fmt.Println(a.Members["a"], a.Members["b"], err)
	// Output: [{orders [0]}] [{orders [1 2 3]}] <nil>
}
