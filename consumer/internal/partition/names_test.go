package partition

import (
	"testing"

	"github.com/assignkit/assignkit/strategy"
)

func TestRanges(t *testing.T) {
	list := []strategy.TopicPartitions{
		{Topic: "orders", Partitions: []int32{0, 1, 2, 3, 7, 9, 10}}, {Topic: "payments", Partitions: []int32{1}},
	}
	if got, want := Ranges(list), "orders:0-3,7,9-10 payments:1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := Ranges(nil); got != "none" {
		t.Errorf("Ranges(nil) = %q, want none", got)
	}
}
