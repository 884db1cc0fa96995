package membership

import (
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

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
