package bench

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
)

// defaultStrategies lists the strategies to compare if --strategy is not given.
// Readers take "range" for Kafka's range assignor, so it never runs without
// that. The user's group gets only the one that clients have.
func (o *options) defaultStrategies() []string {
	switch {
	case o.own == nil:
		return []string{"sticky", "range-even", "range", "roundrobin"}
	case o.own.Origin != nil && o.own.Origin.BrokerAssigned:
		return []string{"uniform", "broker-range", "sticky"}
	}
	return []string{"sticky", "range-even", "roundrobin"}
}

// rangeNotes tells the two range strategies apart, if the suite has the one
// that is not Kafka's.
func rangeNotes(s *bench.Suite) []string {
	isRange := func(s bench.Strategy) bool { return s.Spec == "range" || strings.HasPrefix(s.Spec, "range?") }
	if !slices.ContainsFunc(s.Strategies, isRange) {
		return nil
	}
	return []string{"Kafka's range assignor is range-even; range rounds each member's share up."}
}
