package dropin

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/strategy"
)

// The log was truncated to 10. Each session fetches one of the committed
// offsets, which the application stores by itself.
func TestATruncationReplacesOnlyTheOldCommit(t *testing.T) {
	for _, test := range []struct{ committed, want []int64 }{
		{[]int64{50, 50, 30, 50}, []int64{10, 10, 30, 50}},
		{[]int64{10, 30}, []int64{10, 30}},
	} {
		p := parttest.At(0)
		f := New(Options{}).newFeed(p, callbacks.Start{})
		f.truncatedAt = 10
		var starts []int64
		for _, offset := range test.committed {
			var o groupclient.Offset
			o.Offset = offset
			f.adopt(partition.Offsets{Committed: map[strategy.TopicPartition]groupclient.Offset{p: o}})
			starts = append(starts, f.mark.Offset)
		}
		if !slices.Equal(starts, test.want) {
			t.Errorf("with the commits %v, sessions start at %v, want %v", test.committed, starts, test.want)
		}
	}
}
