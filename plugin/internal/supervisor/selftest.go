package supervisor

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/plugin/internal/wire"
	"github.com/assignkit/assignkit/strategy"
)

// selfTest validates a plugin's assignments for a few small groups. It runs
// before a plugin is added to the lock file, and before an upgrade. The timeout
// applies per call. Package strategytest checks the full contract.
func selfTest(ctx context.Context, proc *instance, timeout time.Duration) error {
	for i, group := range SelfTestGroups() {
		assignment, err := tryGroup(ctx, proc, group, timeout)
		if err == nil {
			err = strategy.Validate(group, &assignment, decodeDescription(proc.Described).protocol)
		}
		if err != nil {
			return fmt.Errorf("group number %d, %s: %w", i+1, group.Name, err)
		}

		// The contract of strategy.Assignor says that the same group gives the
		// same assignment.
		again, err := tryGroup(ctx, proc, group, timeout)
		if err == nil && !reflect.DeepEqual(assignment, again) {
			err = errors.New("two calls for the same group returned different assignments")
		}
		if err != nil {
			return fmt.Errorf("group number %d, %s, again: %w", i+1, group.Name, err)
		}
	}
	return nil
}

// tryGroup makes the calls that [Assignor.Assign] makes, but directly on one
// process, as a new version is not current yet. It does not retry, and counts
// no failure.
func tryGroup(
	ctx context.Context, proc *instance, group *strategy.Group, timeout time.Duration,
) (assignment strategy.Assignment, err error) {
	table, err := strategy.Tabulate(group)
	if err != nil {
		return strategy.Assignment{}, err
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	if proc.Described.GetConstraints() {
		_, err = askConstraints(ctx, proc.Client, table)
	}
	if err == nil {
		assignment, err = askAssign(ctx, proc.Client, table, wire.AssignRequest(table))
	}
	if err != nil {
		// Replace gRPC's error by its cause, such as the process's exit status.
		_, err = proc.ClassifyFailure(ctx, err)
	}
	return assignment, err
}

// SelfTestGroups returns a new group, a group that gains a member, and a group
// whose members report inconsistent owned partitions.
func SelfTestGroups() []*strategy.Group {
	topics := []strategy.Topic{{Name: "orders", Partitions: 6}, {Name: "payments", Partitions: 3}}
	both := []string{"orders", "payments"}
	member := func(id string, topics []string, owned ...strategy.TopicPartitions) strategy.Member {
		m := strategy.Member{ID: id, Topics: topics, Generation: strategy.NoGeneration, Owned: owned}
		if len(owned) > 0 {
			m.Generation = 1
		}
		return m
	}
	owns := func(topic string, partitions ...int32) strategy.TopicPartitions {
		return strategy.TopicPartitions{Topic: topic, Partitions: partitions}
	}

	return []*strategy.Group{
		{Name: "a new group", Generation: 1, Leader: "a", Topics: topics, Members: []strategy.Member{
			member("a", both), member("b", both), member("c", both[:1]),
		}},
		{Name: "a group that a member joins", Generation: 2, Leader: "a", Topics: topics, Members: []strategy.Member{
			member("a", both, owns("orders", 0, 1, 2), owns("payments", 0, 1)),
			member("b", both, owns("orders", 3, 4, 5), owns("payments", 2)),
			member("c", both),
		}},
		{Name: "a group with inconsistent claims",
			Generation: 3, Leader: "b", Topics: slices.Clone(topics), Members: []strategy.Member{
				member("b", both, owns("orders", 5, 0, 17), owns("gone", 1)),
				member("a", both, owns("orders", 0)),
			}},
	}
}
