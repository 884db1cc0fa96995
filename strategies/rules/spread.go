package rules

import (
	"errors"
	"log/slog"
	"math"
	"reflect"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/strategy"
)

// spreadClasses evaluates the rule spread, and numbers its distinct values.
func (r *run) spreadClasses(problem *weighted.Problem) error {
	if r.spread == nil {
		return nil
	}

	problem.Spread = make([]float64, r.table.Len())
	r.balance.Classes = problem.Spread
	numberOf := map[string]float64{}
	for _, alike := range r.eachClass(r.spread) {
		key, err := r.evaluator.Key(r.spread, &r.onPartition)
		number, known := numberOf[key]
		switch {
		case err != nil && !slices.ContainsFunc(alike, r.isAssignable):
			continue // the rule may fail for partitions that no member can get
		case errors.Is(err, expression.ErrUnmeasured):
			number = math.NaN()
			r.reports.once("spread", "topic lacks a signal that the spread rule needs; its classes are not spread",
				slog.String("topic", r.partition.Topic), slog.String("spread", r.config.Spread))
		case err != nil:
			return r.partitionError(err)
		case !known:
			number = float64(len(numberOf))
			numberOf[key] = number
		}

		for _, i := range alike {
			problem.Spread[i] = number
		}
	}
	return nil
}

// isAnySignal is like [isSignal], but includes the signals that have a default.
// With the default, all partitions would form one class during an outage, and a
// rebalance could move all active ones to one member.
func isAnySignal(holder reflect.Type, field string) bool {
	return isSignal(holder, field) || holder == reflect.TypeFor[*partitionVariables]() &&
		(field == strategy.SignalActive || field == strategy.SignalRate)
}
