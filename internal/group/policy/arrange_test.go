package policy

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// arrangeUnit moves two partitions from a to b, which has prepared only one. It
// returns how many stay with a.
func arrangeUnit(t *testing.T, together func(int) string) (int, error) {
	list := func(partitions ...int32) []strategy.TopicPartitions {
		return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
	}
	topics := []string{"t"}
	j := &protocol.Join{
		Members:      []strategy.Member{{ID: "a", Topics: topics, Owned: list(0, 1)}, {ID: "b", Topics: topics}},
		Preparations: []protocol.Preparation{{Known: true}, {Known: true, Enabled: true, Done: list(0)}},
		Topics:       topics, Follows: []bool{true, true},
	}
	g := j.Group("g", 1, "a", []strategy.Topic{{Name: "t", Partitions: 2}})
	a := &strategy.Assignment{Unassigned: []strategy.Unassigned{
		{Topic: "t", Partition: 0, Reason: strategy.ReasonWithheld, For: "b"},
		{Topic: "t", Partition: 1, Reason: strategy.ReasonWithheld, For: "b"},
	}}
	within := func(*strategy.Table) strategy.Constraints { return strategy.Constraints{Together: together} }
	assignor := sticky.Assignor{Within: strategy.ConstraintsFunc(within)}
	sent, _, err := Arrange(t.Context(), assignor, time.Second, j, g, a, handover.Timing{})
	return sent.Count("a"), err
}

func TestArrangeUsesStatedUnits(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		kept, err := arrangeUnit(t, func(int) string { return "unit" })
		if kept != 2 || err != nil {
			t.Errorf("%d moves are postponed, want both; error %v", kept, err)
		}
		kept, err = arrangeUnit(t, func(int) string {
			<-t.Context().Done()
			return ""
		})
		if kept != 0 || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("with hanging constraints, %d moves are postponed; error %v", kept, err)
		}
	})
}
