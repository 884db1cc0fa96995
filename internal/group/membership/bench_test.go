package membership

import (
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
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

// BenchmarkCommitsDuringRevocation commits a kept partition repeatedly,
// while a revoked one waits for a commit that is behind as many others.
// ns/commit must not grow with their number.
func BenchmarkCommitsDuringRevocation(b *testing.B) {
	for _, commits := range []int64{8000, 32_000} {
		b.Run(fmt.Sprintf("commits=%d", commits), func(b *testing.B) {
			for b.Loop() {
				r := newBenchRig(b, 2)
				commit := func(partition int, offset int64) {
					r.step(Commit{Offsets: []wire.Offset{{TopicPartition: r.partitions[partition], Offset: offset}}})
				}
				for offset := range commits / 2 {
					commit(0, offset)
				}
				commit(1, 1)

				r.sync = syncReply(b, []strategy.TopicPartitions{{Topic: benchTopic, Partitions: []int32{0}}})
				r.step(Rejoin{Reason: "benchmark"})
				r.completeRound(2)
				r.step(CallbackDone{ID: r.out.Callback.ID})
				for offset := commits / 2; offset < commits; offset++ {
					commit(0, offset)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(int64(b.N)*commits), "ns/commit")
		})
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

const (
	benchTopic    = "a-topic-of-some-length"
	benchAssignor = "cooperative-sticky"
)

// A benchRig drives a Machine whose assignment is encoded only once.
type benchRig struct {
	b          *testing.B
	m          *Machine
	now        Time
	out        Output
	partitions []strategy.TopicPartition
	sync       wire.SyncReply
}

// newBenchRig returns a stable member that owns all n partitions of one topic.
func newBenchRig(b *testing.B, n int32) *benchRig {
	b.Helper()
	m, err := New(Config{Group: "g", Offers: []Offer{cooperative(benchAssignor)}})
	if err != nil {
		b.Fatalf("New() = %v, want no error", err)
	}

	r := &benchRig{b: b, m: m}
	for partition := range n {
		r.partitions = append(r.partitions, strategy.TopicPartition{Topic: benchTopic, Partition: partition})
	}
	r.sync = syncReply(b, []strategy.TopicPartitions{{Topic: benchTopic, Partitions: sequence(0, n)}})

	r.step(Subscribe{Topics: []string{benchTopic}})
	r.step(Start{})
	r.reply(wire.FindCoordinatorReply{Node: 1})
	r.completeRound(1)
	r.step(CallbackDone{ID: r.out.Callback.ID})
	if got := len(m.Owned()); got != int(n) {
		b.Fatalf("Owned() has %d partitions, want %d", got, n)
	}
	return r
}

func (r *benchRig) step(in Input) { r.out = r.m.Step(r.now, in) }

// reply responds to the only request of the last step.
func (r *benchRig) reply(body wire.Reply) {
	r.b.Helper()
	if got := len(r.out.Requests); got != 1 {
		r.b.Fatalf("Step() has %d requests, want 1 for %s", got, wire.Describe(body))
	}
	r.step(Replied{ID: r.out.Requests[0].ID, Body: body})
}

func (r *benchRig) completeRound(generation int32) {
	r.reply(wire.JoinReply{MemberID: "me", Generation: generation, Protocol: benchAssignor, Leader: "other"})
	r.reply(r.sync)
}

// acceptCommits responds to OffsetCommit requests until the member sends no
// more. A large commit takes several.
func (r *benchRig) acceptCommits() {
	for len(r.out.Requests) > 0 {
		commit := r.out.Requests[0].Body.(wire.Commit)
		r.reply(wire.CommitReply{Codes: make([]wire.Code, len(commit.Offsets))})
	}
}
