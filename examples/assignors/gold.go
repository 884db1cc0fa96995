package assignors

import "github.com/assignkit/assignkit/strategy"

// GoldOnly reserves the topic payments for gold members.
var GoldOnly = strategy.ConstraintsFunc(func(t *strategy.Table) strategy.Constraints {
	return strategy.Constraints{Eligible: func(member, partition int) bool {
		return t.Name(partition).Topic != "payments" || t.Group.Members[member].Labels["tier"] == "gold"
	}}
})
