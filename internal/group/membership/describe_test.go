package membership

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestDescribePartitionsWritesRangesByTopic(t *testing.T) {
	partitions := newSet([]strategy.TopicPartitions{
		{Topic: "u", Partitions: []int32{8}},
		{Topic: "t", Partitions: []int32{3, 0, 1, 2, 7}},
	})

	got := DescribePartitions(partitions)

	if want := "t[0-3 7] u[8]"; got != want {
		t.Errorf("DescribePartitions() = %q, want %q", got, want)
	}
}

func TestUnknownStatePrintsItsNumber(t *testing.T) {
	if got, want := State(99).String(), "state 99"; got != want {
		t.Errorf("String() = %q, want %q", got, want)
	}
}
