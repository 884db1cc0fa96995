package fetch

import (
	"testing"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A leader rejects the position as out of range, and another is elected before
// the lookup of the log's range. The truncation check then comes first. A store
// of offsets goes back only for a batch that says Diverged.
func TestTruncationAfterARejectedOffsetHasDiverged(t *testing.T) {
	for _, rejected := range []bool{false, true} {
		start := callbacks.Start{From: callbacks.FromOffset, Offset: 10}
		p := newPartition(&Fetcher{}, strategy.TopicPartition{Topic: "orders"}, start, 1)
		p.outOfRange = rejected
		p.leaderEpoch = 2

		p.checkTruncation(Position{Offset: 7, Epoch: 1})

		b, ok := p.TryNext()
		if !ok || b.Next != 7 || !b.Rewind || !b.Diverged {
			t.Errorf("rejected: %v: TryNext() = %+v, want a rewind to 7, where the logs have diverged", rejected, b)
		}
	}
}
