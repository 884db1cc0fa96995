package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A rig drives a Machine in virtual time. The test acts as the coordinator and
// as the application. The member is "me" in group "g", and subscribes to topic
// "t". Its assignor is "c", which is cooperative by default.
type rig struct {
	t   *testing.T
	m   *Machine
	now Time
	out Output // of the last step
}

// newRig returns a started member whose FindCoordinator request is in flight.
func newRig(t *testing.T, cfg Config) *rig {
	t.Helper()
	cfg.Group = "g"
	if cfg.Offers == nil {
		cfg.Offers = []Offer{cooperative("c")}
	}
	m, err := New(cfg)
	if err != nil {
		t.Fatalf("New() = %v, want no error", err)
	}

	r := &rig{t: t, m: m}
	r.step(Subscribe{Topics: []string{"t"}})
	r.step(Start{})
	return r
}

// newJoiningRig returns a new member that has found its coordinator.
func newJoiningRig(t *testing.T, cfg Config) *rig {
	t.Helper()
	r := newRig(t, cfg)
	r.findCoordinator()
	return r
}

// newStableRig returns a follower in generation 1 that processes t-0 and t-1.
func newStableRig(t *testing.T, cfg Config) *rig {
	t.Helper()
	r := newRig(t, cfg)
	r.becomeStable()
	return r
}

// becomeStable takes a member from the state of newRig to that of newStableRig.
func (r *rig) becomeStable() {
	r.t.Helper()
	r.findCoordinator()
	r.completeRound(1, 0, 1)
	r.finishCallback()
	r.wantPartitions("Step().Start", r.out.Start, "t[0-1]")
}

// The application's inputs.

func (r *rig) step(in Input) { r.out = r.m.Step(r.now, in) }

// stepKeepingOutput applies an input and keeps the previous output, so that the
// test can still respond to its request.
func (r *rig) stepKeepingOutput(in Input) { r.m.Step(r.now, in) }

func (r *rig) rejoin() { r.step(Rejoin{Reason: "test"}) }

// commit asks the member to commit one offset of topic t.
func (r *rig) commit(id uint64, partition int32, offset int64) {
	r.step(Commit{ID: id, Offsets: []wire.Offset{offsetAt(partition, offset)}})
}

// finishCallback returns from the callback that the last step began.
func (r *rig) finishCallback() {
	r.t.Helper()
	if r.out.Callback == nil {
		r.t.Fatalf("Step() = %s, want a callback", r.describe())
	}
	r.step(CallbackDone{ID: r.out.Callback.ID})
}

func (r *rig) finishCallbackIfAny() {
	if r.out.Callback != nil {
		r.finishCallback()
	}
}

// The coordinator's responses.

// lastRequest returns the last request of the last step.
func (r *rig) lastRequest() Request {
	r.t.Helper()
	if len(r.out.Requests) == 0 {
		r.t.Fatalf("Step() = %s, want a request", r.describe())
	}
	return r.out.Requests[len(r.out.Requests)-1]
}

func (r *rig) replyTo(request Request, body wire.Reply) { r.step(Replied{ID: request.ID, Body: body}) }

// reply responds to the last request of the last step.
func (r *rig) reply(body wire.Reply) {
	r.t.Helper()
	r.replyTo(r.lastRequest(), body)
}

func (r *rig) findCoordinator() {
	r.t.Helper()
	r.reply(wire.FindCoordinatorReply{Node: 1})
}

// sync responds to SyncGroup with partitions of topic t.
func (r *rig) sync(partitions ...int32) {
	r.t.Helper()
	r.reply(syncReply(r.t, ofT(partitions...)))
}

// syncWithHints is like sync, and adds the leader's user data.
func (r *rig) syncWithHints(hints protocol.UserData, partitions ...int32) {
	r.t.Helper()
	assignment := protocol.Assignment{Partitions: ofT(partitions...), UserData: encode(r.t, &hints)}
	r.reply(wire.SyncReply{Assignment: encode(r.t, &assignment)})
}

// completeRound responds to a follower's JoinGroup and to its SyncGroup.
func (r *rig) completeRound(generation int32, partitions ...int32) {
	r.t.Helper()
	r.reply(asFollower(generation))
	r.sync(partitions...)
}

// heartbeat waits for the next heartbeat and responds with the code.
func (r *rig) heartbeat(code wire.Code) {
	r.t.Helper()
	r.awaitRequest()
	r.reply(wire.HeartbeatReply{Code: code})
}

// Time.

// advance lets time pass, and then steps the member once.
func (r *rig) advance(d time.Duration) {
	r.now += d
	r.step(Tick{})
}

// wake steps the member at the time that it has asked for.
func (r *rig) wake() {
	r.t.Helper()
	if r.out.Wake == Never {
		r.t.Fatalf("Step().Wake = Never, want a time: %s", r.describe())
	}
	r.advance(r.out.Wake - r.now)
}

// wakeAndAcceptHeartbeat is like wake, and responds if a heartbeat is sent.
func (r *rig) wakeAndAcceptHeartbeat() {
	r.t.Helper()
	r.wake()
	if sends[wire.Heartbeat](r) {
		r.reply(wire.HeartbeatReply{})
	}
}

// awaitRequest lets time pass until the last step has sent a request.
func (r *rig) awaitRequest() {
	r.t.Helper()
	for len(r.out.Requests) == 0 {
		r.wake()
	}
}

// awaitCommit accepts heartbeats until the member sends OffsetCommit.
func (r *rig) awaitCommit() {
	r.t.Helper()
	for !sends[wire.Commit](r) {
		r.heartbeat(wire.None)
		r.awaitRequest()
	}
}

// awaitCallback lets time pass until the member begins a callback.
func (r *rig) awaitCallback() {
	r.t.Helper()
	for r.out.Callback == nil {
		r.wake()
	}
}

func cooperative(name string) Offer { return Offer{Name: name, Protocol: strategy.ProtocolCooperative} }

func eager(name string) Offer { return Offer{Name: name, Protocol: strategy.ProtocolEager} }

func partitionOfT(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "t", Partition: partition}
}

// ofT lists partitions of topic t.
func ofT(partitions ...int32) []strategy.TopicPartitions {
	return []strategy.TopicPartitions{{Topic: "t", Partitions: partitions}}
}

// firstOf lists partition 0 of each topic.
func firstOf(topics ...string) []strategy.TopicPartitions {
	var list []strategy.TopicPartitions
	for _, topic := range topics {
		list = append(list, strategy.TopicPartitions{Topic: topic, Partitions: []int32{0}})
	}
	return list
}

// sequence returns n consecutive partition numbers.
func sequence(first, n int32) []int32 {
	list := make([]int32, n)
	for i := range list {
		list[i] = first + int32(i)
	}
	return list
}

// offsetAt returns an offset in a partition of topic t.
func offsetAt(partition int32, offset int64) wire.Offset {
	return wire.Offset{TopicPartition: partitionOfT(partition), Offset: offset}
}

// withMetadata lists one offset of t-0.
func withMetadata(offset int64, metadata string) []wire.Offset {
	return []wire.Offset{{TopicPartition: partitionOfT(0), Offset: offset, Metadata: metadata}}
}

// sizeOfT returns metadata of topic t without a topic id.
func sizeOfT(partitions int32) Metadata {
	return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: partitions}}}
}

// incarnationOfT returns metadata in which topic t has two partitions. Another
// id means that the topic was recreated.
func incarnationOfT(id byte) Metadata {
	return Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 2, ID: [16]byte{id}}}}
}

// incarnations returns metadata of topics t and u, with one partition each.
func incarnations(idOfT, idOfU byte) Metadata {
	return Metadata{Topics: []TopicCount{
		{Topic: "t", Partitions: 1, ID: [16]byte{idOfT}},
		{Topic: "u", Partitions: 1, ID: [16]byte{idOfU}},
	}}
}

// followUpIn returns a leader's hints that announce a follow-up rebalance.
func followUpIn(after, grace time.Duration) protocol.UserData {
	return protocol.UserData{FollowUp: &protocol.FollowUp{After: after, Grace: grace}}
}

func asFollower(generation int32) wire.JoinReply {
	return wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "other"}
}

func asLeader(generation int32) wire.JoinReply {
	members := []protocol.JoinMember{{ID: "me"}}
	return wire.JoinReply{MemberID: "me", Generation: generation, Protocol: "c", Leader: "me", Members: members}
}

func syncReply(tb testing.TB, partitions []strategy.TopicPartitions) wire.SyncReply {
	tb.Helper()
	return wire.SyncReply{Assignment: encode(tb, &protocol.Assignment{Partitions: partitions})}
}

func commitReply(codes ...wire.Code) wire.CommitReply { return wire.CommitReply{Codes: codes} }

func encode(tb testing.TB, message interface{ AppendBinary([]byte) ([]byte, error) }) []byte {
	tb.Helper()
	data, err := message.AppendBinary(nil)
	if err != nil {
		tb.Fatalf("AppendBinary() = %v, want no error", err)
	}
	return data
}
