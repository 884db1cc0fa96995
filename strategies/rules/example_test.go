package rules_test

import (
	"context"
	"fmt"

	"github.com/assignkit/assignkit/strategies/rules"
	"github.com/assignkit/assignkit/strategy"
)

// Only members in the zone "pci" may consume the payments topic. The other
// topic's partitions are assigned so that the load is even.
func Example() {
	a, err := rules.New(rules.Config{
		Name:     "pci",
		Eligible: `partition.topic != "payments" || member.labels.zone == "pci"`,
	})
	if err != nil {
		panic(err)
	}

	topics := []string{"orders", "payments"}
	answer, err := a.Assign(context.Background(), &strategy.Group{
		Topics: []strategy.Topic{{Name: "orders", Partitions: 2}, {Name: "payments", Partitions: 2}},
		Members: []strategy.Member{
			{ID: "a", Topics: topics, Labels: map[string]string{"zone": "pci"}},
			{ID: "b", Topics: topics},
		},
	})
	if err != nil {
		panic(err)
	}

	for _, id := range []string{"a", "b"} {
		for _, owned := range answer.Members[id] {
			fmt.Println(id, owned.Topic, owned.Partitions)
		}
	}
	// Output:
	// a payments [0 1]
	// b orders [0 1]
}
