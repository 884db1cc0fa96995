package membership_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// brokerInterval is the heartbeat interval that the broker sets.
	brokerInterval = 5 * time.Second

	// holdAfter is Config.HoldAfter, unless a test sets another.
	holdAfter = 300 * time.Millisecond

	// peerID is the id of another member that takes part in hand-overs.
	peerID = "assignkit-peer0123456A"
)

var (
	idOfT        = [16]byte{1}
	withHandOver = membership.Config{HandOver: true}
)

// ofT lists partitions of topic t.
func ofT(partitions ...int32) []wire.TopicPartitions {
	if len(partitions) == 0 {
		return nil
	}
	return []wire.TopicPartitions{{ID: idOfT, Partitions: partitions}}
}

func partitionOfT(partition int32) strategy.TopicPartition {
	return strategy.TopicPartition{Topic: "t", Partition: partition}
}

// subscribeToT subscribes to topic t, which has four partitions and this id.
func subscribeToT(id [16]byte) membership.Subscribe {
	known := []membership.TopicCount{{Topic: "t", Partitions: 4, ID: id}}
	return membership.Subscribe{Topics: []string{"t"}, Known: known}
}

// always returns more copies of the code than a test has heartbeats.
func always(code wire.Code) []wire.Code { return slices.Repeat([]wire.Code{code}, 100) }

// A consumerRig runs a ConsumerMachine against responses that the test sets.
// Requests and callbacks take no time.
type consumerRig struct {
	t    *testing.T
	m    *membership.ConsumerMachine
	now  time.Duration
	wake time.Duration

	// The broker's responses.
	epoch          int32
	granted        []int32     // the member's partitions
	target         []int32     // the member's target assignment
	heartbeatCodes []wire.Code // error codes for the next heartbeats
	commitCodes    []wire.Code // error codes for the next commits
	throttle       time.Duration
	group          wire.ConsumerDescribeReply // without the member under test

	actions
}

// actions records what the machine has done.
type actions struct {
	heartbeats   []wire.ConsumerHeartbeat
	heartbeatsAt []time.Duration
	describesAt  []time.Duration
	lookups      int                               // of the coordinator
	refreshes    int                               // of metadata
	calledAt     map[membership.Kind]time.Duration // the last callback of each kind
	answers      []wire.Code

	// The last value of these fields of Output and Callback.
	gone       string
	coming     string
	plain      *membership.Plain
	retrying   error
	unexpected wire.Code
	ended      *membership.End
}

// newConsumerRig returns a member that has not started. Its join gets epoch 1
// and partitions 0 and 1.
func newConsumerRig(t *testing.T, cfg membership.Config) *consumerRig {
	t.Helper()
	cfg.Group = "g"
	cfg.HoldAfter = cmp.Or(cfg.HoldAfter, holdAfter)
	m, err := membership.NewConsumer(cfg)
	if err != nil {
		t.Fatalf("NewConsumer() = %v, want no error", err)
	}

	r := &consumerRig{t: t, m: m, epoch: 1, granted: []int32{0, 1}, target: []int32{0, 1}}
	r.setGroupEpoch(1)
	r.forgetActions()
	r.step(subscribeToT(idOfT))
	return r
}

// newJoinedRig returns a member whose next heartbeat is due in one interval.
// Its actions so far are forgotten.
func newJoinedRig(t *testing.T, cfg membership.Config) *consumerRig {
	t.Helper()
	r := newConsumerRig(t, cfg)
	r.step(membership.Start{})
	r.run(brokerInterval)
	r.forgetActions()
	return r
}

func (r *consumerRig) forgetActions() {
	r.actions = actions{calledAt: map[membership.Kind]time.Duration{}}
}

// run lets time pass.
func (r *consumerRig) run(d time.Duration) {
	end := r.now + d
	for r.wake <= end {
		r.now = r.wake
		r.step(membership.Tick{})
	}
	r.now = end
}

// step applies an input, and then the results of all the callbacks and requests
// that follow from it.
func (r *consumerRig) step(in membership.Input) {
	for queue := []membership.Input{in}; len(queue) > 0; queue = queue[1:] {
		out := r.m.Step(r.now, queue[0])
		r.wake = out.Wake
		r.record(&out)

		if out.Callback != nil {
			queue = append(queue, membership.CallbackDone{ID: out.Callback.ID})
		}
		for _, request := range out.Requests {
			response := r.respond(request.Body)
			queue = append(queue, membership.Replied{ID: request.ID, Body: response})
		}
	}
}

func (r *consumerRig) record(out *membership.Output) {
	r.plain = cmp.Or(out.Plain, r.plain)
	r.ended = cmp.Or(out.Ended, r.ended)
	r.retrying = cmp.Or(out.Retrying, r.retrying)
	r.unexpected = cmp.Or(out.Unexpected, r.unexpected)

	if out.Refresh {
		r.refreshes++
	}
	if out.Coming != nil {
		r.coming = membership.DescribePartitions(*out.Coming)
	}
	for _, answer := range out.Answers {
		r.answers = append(r.answers, answer.Codes...)
	}
	if out.Callback != nil {
		r.calledAt[out.Callback.Kind] = r.now
		r.gone = membership.DescribePartitions(out.Callback.Gone)
	}
}

// respond records a request, and returns the broker's response.
func (r *consumerRig) respond(request wire.Request) wire.Reply {
	switch request := request.(type) {
	case wire.ConsumerHeartbeat:
		r.heartbeats = append(r.heartbeats, request)
		r.heartbeatsAt = append(r.heartbeatsAt, r.now)
		code := takeCode(&r.heartbeatCodes)
		return wire.ConsumerHeartbeatReply{
			Code: code, Epoch: r.epoch, Interval: brokerInterval, Throttle: r.throttle,
			Assignment: new(ofT(r.granted...)),
		}

	case wire.ConsumerDescribe:
		r.describesAt = append(r.describesAt, r.now)
		reply := r.group
		reply.Throttle = r.throttle
		reply.Members = append(slices.Clone(reply.Members), wire.DescribedMember{
			ID: r.m.Status().MemberID, Epoch: r.epoch, Owned: ofT(r.granted...), Target: ofT(r.target...),
		})
		return reply

	case wire.Commit:
		code := takeCode(&r.commitCodes)
		return wire.CommitReply{Codes: []wire.Code{code}}

	default:
		r.lookups++
		return wire.FindCoordinatorReply{}
	}
}

// takeCode removes and returns the first code, or wire.None if there is none.
func takeCode(codes *[]wire.Code) wire.Code {
	if len(*codes) == 0 {
		return wire.None
	}

	code := (*codes)[0]
	*codes = (*codes)[1:]
	return code
}

// commit asks the member to commit one offset of topic t.
func (r *consumerRig) commit(id uint64, partition int32, offset int64) {
	offsets := []wire.Offset{{TopicPartition: partitionOfT(partition), Offset: offset}}
	r.step(membership.Commit{ID: id, Offsets: offsets})
}

func (r *consumerRig) setGroupEpoch(epoch int32) {
	r.group.Epoch = epoch
	r.group.AssignmentEpoch = epoch
}

// grant changes the member's partitions, and waits for the next heartbeat.
func (r *consumerRig) grant(partitions ...int32) {
	r.granted = partitions
	r.run(brokerInterval)
}

// moveTo moves partition 1 to another member in group epoch 2, and waits for
// the next heartbeat. The other member knows of the move once in that epoch.
func (r *consumerRig) moveTo(id string, itsEpoch int32) {
	r.target = []int32{0}
	r.setGroupEpoch(2)
	r.group.Members = append(r.group.Members, wire.DescribedMember{ID: id, Epoch: itsEpoch, Target: ofT(1)})
	r.grant(0)
}

// moveFrom adds partition 2, which another member owns, to this member's target
// assignment, and waits for the next heartbeat.
func (r *consumerRig) moveFrom(id string) {
	r.epoch = 2
	r.target = []int32{0, 1, 2}
	r.setGroupEpoch(2)
	r.group.Members = append(r.group.Members, wire.DescribedMember{ID: id, Epoch: 1, Owned: ofT(2)})
	r.run(brokerInterval)
}

// epochs returns the epoch of each heartbeat.
func (r *consumerRig) epochs() []int32 {
	var epochs []int32
	for _, heartbeat := range r.heartbeats {
		epochs = append(epochs, heartbeat.Epoch)
	}
	return epochs
}

// wantEpochs checks the epoch of each heartbeat. A member joins with epoch 0,
// leaves with -1, and leaves for a restart with -2.
func (r *consumerRig) wantEpochs(want ...int32) {
	r.t.Helper()
	if got := r.epochs(); !slices.Equal(got, want) {
		r.t.Errorf("epochs of heartbeats = %v, want %v", got, want)
	}
}

// wantHeartbeatPause checks the time between the first two heartbeats.
func (r *consumerRig) wantHeartbeatPause(want time.Duration) {
	r.t.Helper()
	if got := r.heartbeatsAt[1] - r.heartbeatsAt[0]; got != want {
		r.t.Errorf("time between heartbeats = %v, want %v", got, want)
	}
}

func (r *consumerRig) wantCount(name string, got, want int) {
	r.t.Helper()
	if got != want {
		r.t.Errorf("number of %s = %d, want %d", name, got, want)
	}
}

func (r *consumerRig) wantCalled(kind membership.Kind, want bool) {
	r.t.Helper()
	if _, got := r.calledAt[kind]; got != want {
		r.t.Errorf("callbacks = %v, want %v among them: %t", r.calledAt, kind, want)
	}
}

// wantPlain checks whether the member has reported that it paused hand-overs.
func (r *consumerRig) wantPlain(want bool) {
	r.t.Helper()
	if got := r.plain != nil; got != want {
		r.t.Fatalf("Step().Plain = %+v, want it set: %t", r.plain, want)
	}
}

func (r *consumerRig) wantComing(want string) {
	r.t.Helper()
	if r.coming != want {
		r.t.Errorf("Step().Coming = %q, want %q", r.coming, want)
	}
}

func (r *consumerRig) wantAnswers(want ...wire.Code) {
	r.t.Helper()
	if !slices.Equal(r.answers, want) {
		r.t.Errorf("codes in Step().Answers = %v, want %v", r.answers, want)
	}
}

func (r *consumerRig) wantOwned(want string) {
	r.t.Helper()
	if got := membership.DescribePartitions(r.m.Owned()); got != want {
		r.t.Errorf("Owned() = %s, want %s", got, want)
	}
}

// wantEnd wants the shutdown to be complete, with this error or none.
func (r *consumerRig) wantEnd(want error) {
	r.t.Helper()
	if r.ended == nil || !errors.Is(r.ended.Err, want) {
		r.t.Fatalf("Step().Ended = %+v, want an end with error %v", r.ended, want)
	}
}

func (r *consumerRig) wantNoEnd() {
	r.t.Helper()
	if r.ended != nil {
		r.t.Fatalf("Step().Ended = %+v, want nil", r.ended)
	}
}
