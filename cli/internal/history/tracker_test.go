package history

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestUnchangedMemberHoldsTopicThatWasUnlisted(t *testing.T) {
	assigned := []strategy.TopicPartitions{{Topic: "orders", Partitions: []int32{0}}}
	members := []*Member{{ID: "a", Topics: []string{"orders"}, Assigned: assigned}}
	listed := []strategy.Topic{{Name: "orders", Partitions: 1}}
	tracker := newTracker()
	tracker.follow(&Snapshot{Members: members, Topics: listed})
	tracker.follow(&Snapshot{Members: members, Topics: []strategy.Topic{}})

	got := tracker.follow(&Snapshot{Members: members, Topics: listed})

	if got.withheld != 0 || got.placed != 0 {
		t.Errorf("follow() = %+v, want no withheld or placed partitions", got)
	}
}
