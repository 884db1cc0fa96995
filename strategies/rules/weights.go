package rules

import (
	"context"
	"log/slog"
	"slices"

	"github.com/assignkit/assignkit/internal/balance/weighted"
	"github.com/assignkit/assignkit/strategy"
)

// weights evaluates the weight rule. If a required signal is missing, every
// partition weighs 1.
func (r *run) weights(problem *weighted.Problem) error {
	if r.weight == nil {
		return nil
	}
	if missing := r.unmeasured(); len(missing) > 0 {
		return nil
	}

	weights := make([]float64, r.table.Len())
	var excluded []int32
	for _, class := range r.eachClass(r.weight) {
		weight, err := r.numberWithin(r.weight, &r.onPartition, 0, strategy.MaxWeight)

		// The rule may fail for partitions that no member can get.
		if err != nil && !slices.ContainsFunc(class, r.isAssignable) {
			excluded = append(excluded, class...)
			continue
		}
		if err != nil {
			return r.partitionError(err)
		}

		for _, i := range class {
			weights[i] = weight
		}
	}

	// Give the excluded partitions a weight that others have. Equal weights
	// must stay equal, or the solver would expect noise.
	if len(excluded) > 0 {
		usual := slices.Max(weights)
		for _, i := range excluded {
			weights[i] = usual
		}
	}

	problem.Weight = weighted.ScaleWeights(weights)
	r.balance.Weights = weights
	return nil
}

// unmeasured returns the signals that the weight rule needs and a topic lacks,
// and logs a warning for each. Topics with and without the signal cannot be
// compared, so the caller then ignores the rule. A topic that lacks
// [strategy.Topic.Weights] only causes a warning, and its partition.weight is
// 1.
func (r *run) unmeasured() (missing []string) {
	signals, weights := r.needed()
	for i := range r.table.Group.Topics {
		topic := &r.table.Group.Topics[i]
		candidates := r.candidates()[r.table.Base(i):r.table.Base(i+1)]
		if !slices.ContainsFunc(candidates, func(members []int32) bool { return len(members) > 0 }) {
			continue // no member can get this topic, so its weights do not matter
		}

		if weights && len(topic.Weights) == 0 {
			r.reports.once("weights", "topic has no weights; each of its partitions counts as 1",
				slog.String("topic", topic.Name))
		}
		for _, name := range signals {
			if len(topic.Signals[name]) == 0 {
				missing = append(missing, name)
				r.reports.once("signal "+name+" unknown",
					"topic lacks a signal that the weight rule needs; all partitions of all topics count as 1",
					slog.String("signal", name), slog.String("topic", topic.Name))
			}
		}
	}
	return missing
}

// needed returns the signals that the weight rule needs, and whether the rule
// needs [strategy.Topic.Weights]. If no topic has a lag signal, those weights
// are used as the lag.
func (r *run) needed() (signals []string, weights bool) {
	// A rule that tests a value for nil handles its absence itself.
	weights = r.weight.LooksAt("partition.weight") && !r.weight.Optional("partition.weight")

	if r.weight.LooksAt("partition.lag") && !r.weight.Optional("partition.lag") {
		topics := r.table.Group.Topics
		hasLag := func(t strategy.Topic) bool { return len(t.Signals[strategy.SignalLag]) > 0 }
		hasWeights := func(t strategy.Topic) bool { return len(t.Weights) > 0 }
		if !slices.ContainsFunc(topics, hasLag) && slices.ContainsFunc(topics, hasWeights) {
			weights = true
		} else {
			signals = append(signals, strategy.SignalLag)
		}
	}

	if r.weight.LooksAt("partition.rate") && !r.weight.Optional("partition.rate") {
		signals = append(signals, strategy.SignalRate)
	}
	for _, name := range r.weight.Entries("partition.signals") {
		if r.weight.Needs("partition.signals." + name) {
			signals = append(signals, name)
		}
	}
	return signals, weights
}

// A counter is the part of [Config.ByLoad] that the rules supply: the
// constraints, and assignments by count while no load is measured.
type counter struct{ rules *Assignor }

func (c counter) Name() string { return c.rules.Name() }

func (c counter) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	return c.rules.assign(ctx, g)
}

func (c counter) Explain(
	ctx context.Context, g *strategy.Group, answer *strategy.Assignment, of strategy.TopicPartition,
) (strategy.Explanation, error) {
	return c.rules.explain(ctx, g, answer, of)
}

// Constraints fails if a rule fails, unlike [Assignor.Constraints].
func (c counter) Constraints(ctx context.Context, t *strategy.Table) (strategy.Constraints, error) {
	problem, _, err := c.rules.problem(ctx, t)
	if err != nil {
		return strategy.Constraints{}, err
	}
	c.rules.warnOfSplits(t.Group, problem.Split())
	return strategy.Constraints(problem.Constraints()), nil
}
