package bench

import (
	"slices"
	"strings"

	"github.com/assignkit/assignkit/bench"
)

// defaultStrategies lists the strategies to compare if --strategy is not given.
// Tables add Kafka's range assignor, because readers take "range" for it. For
// the user's group they have only that one, which is the one that clients have.
// Scripts rely on the rows and exit codes of JSON, CSV, comparisons and
// assertions, so those keep their lists.
func (o *options) defaultStrategies(s *bench.Suite) ([]string, error) {
	asserts, err := o.hasAssertions(s)
	forScripts := asserts || o.compare != "" || o.printsLines()

	switch {
	case o.own == nil && forScripts:
		return []string{"sticky", "range", "roundrobin"}, err
	case o.own != nil && o.own.Origin != nil && o.own.Origin.BrokerAssigned:
		return []string{"uniform", "broker-range", "sticky"}, err
	case o.own != nil && !forScripts:
		return []string{"sticky", "range-even", "roundrobin"}, err
	}
	return []string{"sticky", "range-even", "range", "roundrobin"}, err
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
