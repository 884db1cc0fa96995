package simulation

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/assignkit/assignkit/internal/host/preview"
	"github.com/assignkit/assignkit/internal/partitionlist"
	"github.com/assignkit/assignkit/strategy"
)

// The generators draw from few names, so that events often meet.
var (
	anyTopicName    = rapid.SampledFrom([]string{"a", "b", "c", "d"})
	anyMemberID     = rapid.SampledFrom([]string{"m-1", "m-2", "m-3", "m-4", "x", "m-1~2"})
	anyPattern      = rapid.SampledFrom([]string{"m-1", "m-2", "m-*", "*", "x", "m-?", "*~*"})
	anySubscription = rapid.OneOf(rapid.Just([]string(nil)), rapid.SliceOfN(anyTopicName, 0, 3))
	anyMember       = rapid.Custom(drawMember)
	anyTopic        = rapid.Custom(drawTopic)
)

func drawMember(t *rapid.T) strategy.Member {
	member := strategy.Member{
		ID:         anyMemberID.Draw(t, "id"),
		Topics:     anySubscription.Draw(t, "topics"),
		Generation: strategy.NoGeneration,
	}
	if rapid.Bool().Draw(t, "static") {
		member.InstanceID = "i-" + member.ID
	}
	member.Draining = rapid.IntRange(0, 5).Draw(t, "draining") == 0

	// A claim may be stale, or name a partition that does not exist.
	if rapid.IntRange(0, 3).Draw(t, "claims") == 0 {
		member.Generation = rapid.Int32Range(0, 2).Draw(t, "generation")
		member.Owned = []strategy.TopicPartitions{{
			Topic:      anyTopicName.Draw(t, "topic"),
			Partitions: []int32{0, rapid.Int32Range(1, 9).Draw(t, "partition")},
		}}
	}
	return member
}

func drawTopic(t *rapid.T) strategy.Topic {
	return strategy.Topic{Name: anyTopicName.Draw(t, "name"), Partitions: rapid.Int32Range(0, 6).Draw(t, "partitions")}
}

func drawEvent(t *rapid.T) Event {
	upToTwo := rapid.IntRange(0, 2)
	switch rapid.IntRange(0, 8).Draw(t, "kind") {
	case 0:
		return Join{Members: rapid.SliceOfN(anyMember, 0, 2).Draw(t, "members"), Count: upToTwo.Draw(t, "count")}
	case 1:
		return Leave{Members: []string{anyPattern.Draw(t, "who")}}
	case 2:
		return Deploy{
			Members:        []string{anyPattern.Draw(t, "who")},
			Surge:          upToTwo.Draw(t, "surge"),
			MaxUnavailable: upToTwo.Draw(t, "unavailable"),
		}
	case 3:
		return Restart{Members: []string{anyPattern.Draw(t, "who")}}
	case 4:
		return Grow{Topics: map[string]int32{anyTopicName.Draw(t, "topic"): rapid.Int32Range(1, 9).Draw(t, "to")}}
	case 5:
		return Create{Topics: []strategy.Topic{anyTopic.Draw(t, "topic")}}
	case 6:
		return Delete{Topics: []string{anyTopicName.Draw(t, "topic")}}
	case 7:
		return drawMeasure(t)
	}

	return Set{
		Capacity: new(rapid.Int32Range(0, 2).Draw(t, "capacity")),
		Members:  []string{anyPattern.Draw(t, "who")},
		Topics:   anySubscription.Draw(t, "topics"),
	}
}

func drawMeasure(t *rapid.T) Measure {
	numbers := Numbers{All: rapid.SliceOfN(rapid.Float64Range(0, 9), 0, 4).Draw(t, "all")}
	if rapid.Bool().Draw(t, "some") {
		numbers = Numbers{Some: map[int32]float64{rapid.Int32Range(0, 4).Draw(t, "partition"): 3}}
	}

	measured := Measured{Weights: numbers, Signals: map[string]Numbers{"lag": numbers}}
	return Measure{Topics: map[string]Measured{anyTopicName.Draw(t, "topic"): measured}}
}

// drawScenario generates a random scenario. It discards impossible events, such
// as a member leaving before it has joined.
func drawScenario(t *rapid.T) *Scenario {
	topics := rapid.SliceOfNDistinct(anyTopic, 1, 3, func(t strategy.Topic) string { return t.Name })
	members := rapid.SliceOfNDistinct(anyMember, 0, 4, func(m strategy.Member) string { return m.ID })
	scenario := &Scenario{Group: strategy.Group{Topics: topics.Draw(t, "topics"), Members: members.Draw(t, "members")}}

	// Check the events one at a time, so that only the impossible events are
	// dropped.
	for _, event := range rapid.SliceOfN(rapid.Custom(drawEvent), 0, 8).Draw(t, "events") {
		scenario.Events = append(scenario.Events, event)
		if scenario.Check() != nil {
			scenario.Events = scenario.Events[:len(scenario.Events)-1]
		}
	}
	return scenario
}

// In any scenario, each step starts from the previous step's assignment. The
// step's moves are exactly the difference between the two assignments.
func TestEachStepFollowsFromThePrevious(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		scenario := drawScenario(t)
		for _, spec := range slices.Sorted(maps.Keys(testStrategies)) {
			result, err := Run(t.Context(), scenario, spec, testStrategies[spec])
			if impossible, ok := errors.AsType[*EventError](err); ok && impossible.Event == 0 {
				t.Skip(err) // the initial group is invalid
			}
			if err != nil {
				t.Fatalf("Run(%s) = %v, want no error", spec, err)
			}

			steps, _, err := scenario.dryRun()
			if err != nil || steps != len(result.Steps) {
				t.Fatalf("dryRun = %d steps, %v, want the %d of Run", steps, err, len(result.Steps))
			}

			var previous *Step
			for i := range result.Steps {
				step := &result.Steps[i]
				err := errors.Join(checkAssignment(step), checkMoves(step), checkContinuity(previous, step))
				if err != nil {
					t.Fatalf("%s: step %d (%s): %v; want a consistent step", spec, i, step.Event, err)
				}
				previous = step
			}
		}
	})
}

// ownersIn maps the partitions of an assignment to their owners.
func ownersIn(assignment *strategy.Assignment) map[strategy.TopicPartition]string {
	owners := map[strategy.TopicPartition]string{}
	for id, list := range assignment.Members {
		for _, entry := range list {
			for _, partition := range entry.Partitions {
				owners[strategy.TopicPartition{Topic: entry.Topic, Partition: partition}] = id
			}
		}
	}
	return owners
}

func partitionsOf(group *strategy.Group) (all []strategy.TopicPartition) {
	for _, topic := range group.Topics {
		for partition := range topic.Partitions {
			all = append(all, strategy.TopicPartition{Topic: topic.Name, Partition: partition})
		}
	}
	return all
}

// checkAssignment checks that a step's assignment fits its group, and that its
// number of rounds is possible.
func checkAssignment(step *Step) error {
	if got, want := len(step.Assignment.Members), len(step.Group.Members); got != want {
		return fmt.Errorf("%d of %d members have an entry", got, want)
	}

	existing := partitionsOf(step.Group)
	for partition, owner := range ownersIn(&step.Assignment) {
		if !slices.Contains(existing, partition) {
			return fmt.Errorf("%s gets %v, which does not exist", owner, partition)
		}
	}

	switch {
	case step.Rounds < 0 || step.Rounds > preview.MaxRounds:
		return fmt.Errorf("there are %d rounds", step.Rounds)
	case step.Rounds < 2 && step.WithheldFirst > 0:
		return fmt.Errorf("%d partitions are withheld, but no round follows", step.WithheldFirst)
	}
	return nil
}

// checkMoves checks that a step's moves are sorted, and agree with its
// assignment and metrics.
func checkMoves(step *Step) error {
	subscriptions := map[string][]string{}
	for _, member := range step.Group.Members {
		subscriptions[member.ID] = member.Topics
	}
	owners := ownersIn(&step.Assignment)

	forced := 0
	var last strategy.TopicPartition
	for i, move := range step.Moved {
		partition := strategy.TopicPartition{Topic: move.Topic, Partition: move.Partition}
		couldStay := slices.Contains(subscriptions[move.From], move.Topic)
		switch {
		case i > 0 && last.Compare(partition) >= 0:
			return fmt.Errorf("%v is listed after %v", partition, last)
		case move.From == move.To || move.From == "":
			return fmt.Errorf("%v moves from %q to %q", partition, move.From, move.To)
		case move.To != owners[partition]:
			return fmt.Errorf("%v moves to %q, but %q has it", partition, move.To, owners[partition])
		case couldStay != (move.Kind == MoveVoluntary):
			return fmt.Errorf("the move of %v from %s is %v", partition, move.From, move.Kind)
		case move.Kind == MoveForced:
			forced++
		}
		last = partition
	}

	voluntary := len(step.Moved) - forced
	if m := step.Metrics; m.Voluntary != voluntary || m.Forced != forced {
		return fmt.Errorf("the metrics count %d voluntary and %d forced moves, not %d and %d",
			m.Voluntary, m.Forced, voluntary, forced)
	}
	return nil
}

// checkContinuity checks that a step starts from the previous assignment, and
// reports exactly the differences from it. previous is nil for the first step.
func checkContinuity(previous, step *Step) error {
	// A joining member may claim any partition, so its step need not follow.
	joinsWithClaims := func(m strategy.Member) bool {
		_, known := previous.Assignment.Members[m.ID]
		return !known && len(m.Owned) > 0
	}
	if previous == nil || slices.ContainsFunc(step.Group.Members, joinsWithClaims) {
		return nil
	}

	for _, member := range step.Group.Members {
		if given, ok := previous.Assignment.Members[member.ID]; ok && !partitionlist.Equal(given, member.Owned) {
			return fmt.Errorf("%s owns %v, but was given %v", member.ID, member.Owned, given)
		}
	}

	moved := map[strategy.TopicPartition]bool{}
	for _, move := range step.Moved {
		moved[strategy.TopicPartition{Topic: move.Topic, Partition: move.Partition}] = true
	}

	before, after := ownersIn(&previous.Assignment), ownersIn(&step.Assignment)
	placed := 0
	for _, partition := range partitionsOf(step.Group) {
		switch from, to := before[partition], after[partition]; {
		case from == "" && to != "" && !moved[partition]:
			placed++
		case from != "" && moved[partition] != (from != to):
			return fmt.Errorf("%v went from %q to %q, but is in Moved: %v", partition, from, to, moved[partition])
		}
	}
	if step.Metrics.Placed != placed {
		return fmt.Errorf("the metrics count %d placed partitions, not %d", step.Metrics.Placed, placed)
	}
	return nil
}
