package simulation

import (
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/strategy"
)

// A figureInput is optional data without which some figures are always 0.
type figureInput struct {
	paths   []string // the figures, as assertions read them
	has     func(*strategy.Group) bool
	absence string
}

const lagPath = "partitions.lag"

var figureInputs = []figureInput{
	{[]string{lagPath}, hasLag, "no topic has lag"},
	{[]string{"rack_misses"}, hasInput(strategy.InputRacks), "no topic has racks"},
	{[]string{"leader_rack_misses"}, hasInput(strategy.InputLeaderRacks), "no topic has leader racks"},
	{[]string{"rack_misses", "leader_rack_misses"}, hasInput(strategy.InputMemberRack), "no member has a rack"},
}

func hasInput(name string) func(*strategy.Group) bool {
	return func(g *strategy.Group) bool { return diagnose.Has(g, name) }
}

// hasLag differs from [diagnose.Has], which accepts weights in place of lag.
func hasLag(g *strategy.Group) bool {
	return slices.ContainsFunc(g.Topics, func(t strategy.Topic) bool { return len(t.Signals[strategy.SignalLag]) > 0 })
}

// unmeasuredFigures returns an error for each figure whose input no step has,
// by path.
func unmeasuredFigures(result *Result) map[string]error {
	lacking := slices.Clone(figureInputs)
	for _, step := range result.Expand(Members) {
		if len(step.Group.Members) > 0 && step.Metrics.Partitions > 0 {
			lacking = slices.DeleteFunc(lacking, func(input figureInput) bool { return input.has(step.Group) })
		}
	}

	errs := map[string]error{}
	for _, input := range lacking {
		for _, path := range input.paths {
			errs[path] = fmt.Errorf("%s has no value: %s at any step", path, input.absence)
		}
	}

	// A Result that the caller built may have figures without their inputs.
	for i := range result.Steps {
		if result.Steps[i].Metrics.RackMisses > 0 {
			delete(errs, "rack_misses")
		}
		if result.Steps[i].Metrics.LeaderRackMisses > 0 {
			delete(errs, "leader_rack_misses")
		}
	}
	return errs
}

// noteRead records that an assertion read a figure with an optional input. If
// no step has the input, that is an error. If only some members or topics lack
// it, that is a doubt. element is the list element whose field is read, or nil
// if unknown.
func (v *variables) noteRead(path string, element any) {
	if v.unmeasuredRead == nil {
		v.unmeasuredRead = v.unmeasured()[path]
	}

	// Only the first doubt of an evaluation is kept.
	if v.doubt != "" {
		return
	}
	switch partition, isPartition := element.(partitionVariable); {
	case path != lagPath:
		v.doubt = v.rackDoubt(path)
	case isPartition && !partition.hasLag:
		v.doubt = lagDoubt(partition.Topic)
	case !isPartition && v.topicWithoutLag != "":
		// The read could be of any partition, so name any topic without lag.
		v.doubt = lagDoubt(v.topicWithoutLag)
	}
}

func lagDoubt(topic string) string {
	return fmt.Sprintf("the lag of topic %q is unknown, and counts as 0; to accept that, write (.lag ?? 0)",
		clip(topic))
}

// rackDoubt names a member or topic whose rack misses cannot be counted, or
// returns "".
func (v *variables) rackDoubt(path string) string {
	for i := range v.group.Members {
		if m := &v.group.Members[i]; m.Rack == "" {
			return fmt.Sprintf("member %q has no rack, so %s leaves it out", clip(m.ID), path)
		}
	}

	for i := range v.group.Topics {
		topic := &v.group.Topics[i]
		if path == "rack_misses" && len(topic.Racks) == 0 ||
			path == "leader_rack_misses" && len(topic.LeaderRacks) == 0 {
			return fmt.Sprintf("the racks of topic %q are unknown, so %s leaves it out", clip(topic.Name), path)
		}
	}
	return ""
}

// isMissing reports whether a field counts as nil for ?? and in comparisons.
func isMissing(_, variable any, field string) bool {
	switch v := variable.(type) {
	case partitionVariable:
		return field == "lag" && !v.hasLag || field == "owner" && v.Owner == ""
	case memberVariable:
		return field == "rack" && v.Rack == "" || field == "instance" && v.Instance == ""
	}
	return false
}
