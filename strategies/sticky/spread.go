package sticky

import (
	"fmt"
	"math"
	"slices"

	"github.com/assignkit/assignkit/strategy"
)

// A Classifier divides the partitions of each topic into classes, such as the
// active and the idle ones; see [Assignor.Spread].
type Classifier interface {
	// Classes returns a value for each partition of the topic. Partitions with
	// the same value form a class. An empty list means that the classes are not
	// known, as when a signal is missing. A signal is missing here while any of
	// its values is an estimate. The rules for Assign apply.
	Classes(topic *strategy.Topic) []float64
}

// ClassFunc adapts a function to a [Classifier].
type ClassFunc func(topic *strategy.Topic) []float64

// Classes calls f.
func (f ClassFunc) Classes(topic *strategy.Topic) []float64 { return f(topic) }

// classes returns [strategy.Balance.Classes], or nil without Spread.
func (a Assignor) classes(table *strategy.Table) ([]float64, error) {
	if a.Spread == nil {
		return nil, nil
	}

	classes := make([]float64, table.Len())
	for t := range table.Group.Topics {
		if len(table.Subscribers(t)) == 0 {
			continue // no signal is measured for this topic, and none is needed
		}

		topic := &table.Group.Topics[t]
		values := a.Spread.Classes(new(topic.WithoutEstimates()))
		if len(values) == 0 {
			values = slices.Repeat([]float64{math.NaN()}, int(topic.Partitions))
		}
		if len(values) != int(topic.Partitions) {
			return nil, fmt.Errorf("the classifier Spread returned %d values for the %d partitions of topic %q",
				len(values), topic.Partitions, topic.Name)
		}
		copy(classes[table.Base(t):], values)
	}
	return classes, nil
}
