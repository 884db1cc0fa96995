package membership

import (
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// Frequent steps, such as heartbeats, must take constant time. Other steps must
// be linear in the number of partitions.
func BenchmarkStep(b *testing.B) {
	for _, partitions := range []int32{2000, 20000} {
		b.Run(fmt.Sprintf("partitions=%d", partitions), func(b *testing.B) {
			b.Run("assign", func(b *testing.B) { benchmarkAssign(b, partitions) })
			b.Run("commit", func(b *testing.B) { benchmarkCommit(b, partitions) })
			b.Run("commit each", func(b *testing.B) { benchmarkCommitEach(b, partitions) })
			b.Run("heartbeat", func(b *testing.B) { benchmarkHeartbeat(b, partitions) })
			b.Run("rejoin", func(b *testing.B) { benchmarkRejoin(b, partitions) })
			b.Run("leave", func(b *testing.B) { benchmarkLeave(b, partitions) })
		})
	}
}

func benchmarkAssign(b *testing.B, partitions int32) {
	for b.Loop() {
		newBenchRig(b, partitions)
	}
}

func benchmarkCommit(b *testing.B, partitions int32) {
	r := newBenchRig(b, partitions)

	for offset := int64(1); b.Loop(); offset++ {
		commit := Commit{ID: uint64(offset), Offsets: make([]wire.Offset, partitions)}
		for i, partition := range r.partitions {
			commit.Offsets[i] = wire.Offset{TopicPartition: partition, Offset: offset}
		}

		r.now += time.Millisecond
		r.step(commit)
		r.acceptCommits()

		if got := len(r.out.Answers); got != 1 {
			b.Fatalf("Step() has %d answers, want 1", got)
		}
	}
}

// benchmarkCommitEach commits each partition separately while a commit is in
// flight.
func benchmarkCommitEach(b *testing.B, partitions int32) {
	r := newBenchRig(b, partitions)

	for offset := int64(1); b.Loop(); offset++ {
		var inFlight Request
		for i, partition := range r.partitions {
			r.step(Commit{ID: uint64(i), Offsets: []wire.Offset{{TopicPartition: partition, Offset: offset}}})
			if len(r.out.Requests) > 0 {
				inFlight = r.out.Requests[0]
			}
		}

		r.step(Replied{ID: inFlight.ID, Body: commitReply(wire.None)})
		r.acceptCommits()
	}
}

func benchmarkHeartbeat(b *testing.B, partitions int32) {
	r := newBenchRig(b, partitions)

	for b.Loop() {
		r.now = r.out.Wake
		r.step(Tick{})
		r.reply(wire.HeartbeatReply{})
	}
}

func benchmarkRejoin(b *testing.B, partitions int32) {
	r := newBenchRig(b, partitions)

	for generation := int32(2); b.Loop(); generation++ {
		r.now += time.Millisecond
		r.step(Rejoin{Reason: "benchmark"})
		r.completeRound(generation)
	}
}

func benchmarkLeave(b *testing.B, partitions int32) {
	for b.Loop() {
		r := newBenchRig(b, partitions)
		r.step(Leave{})
		r.step(CallbackDone{ID: r.out.Callback.ID})
		r.reply(wire.LeaveReply{})
	}
}
