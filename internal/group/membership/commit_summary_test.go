package membership

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// openOffsets counts the pending offsets without a result, by partition.
func (r *rig) openOffsets() map[strategy.TopicPartition]int {
	open := map[strategy.TopicPartition]int{}
	for _, c := range r.m.commits.pending {
		for i, o := range c.Offsets {
			if c.open[i] {
				open[o.TopicPartition]++
			}
		}
	}
	return open
}

// drawCommit returns a commit of any kind. The member does not own partition 7.
func drawCommit(random *rand.Rand) Commit {
	var commit Commit
	for _, partition := range []int32{0, 1, 7} {
		if random.IntN(2) == 0 {
			commit.Offsets = append(commit.Offsets, offsetAt(partition, random.Int64N(6)))
		}
	}

	switch random.IntN(6) {
	case 0:
		commit.Starts = true
	case 1:
		commit.Rewind = true
	case 2:
		commit.Renewals = min(1, len(commit.Offsets))
	}
	return commit
}

// A step reads only a summary of the pending commits. That must not keep a
// shutdown waiting for the coordinator.
func TestLeavingMemberNeverWaitsForAStoredOffset(t *testing.T) {
	codes := []wire.Code{wire.None, wire.None, wire.TopicAuthorizationFailed, wire.CoordinatorLoading}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		r := newStableRig(t, Config{})
		r.step(Leave{}) // its callback never returns

		for range 40 {
			if request := r.m.inFlight[slotCommit]; request != nil && random.IntN(4) == 0 {
				reply := commitReply(codes[random.IntN(len(codes))], codes[random.IntN(len(codes))])
				r.step(Replied{ID: request.id, Body: reply})
			} else {
				r.step(drawCommit(random))
			}

			got := maps.Clone(r.m.commits.open)
			r.m.due()
			if want := r.openOffsets(); !maps.Equal(got, want) {
				t.Fatalf("seed %d: open offsets after Step() = %v, want %v", seed, got, want)
			}
		}
	}
}
