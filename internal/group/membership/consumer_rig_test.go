package membership_test

import (
	"cmp"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

const brokerInterval = 5 * time.Second

var rigTopicID = [16]byte{1}

func ofTopic(partitions ...int32) []wire.TopicPartitions {
	if len(partitions) == 0 {
		return nil
	}
	return []wire.TopicPartitions{{ID: rigTopicID, Partitions: partitions}}
}

// A consumerRig runs a ConsumerMachine against responses that the test sets.
// Requests and callbacks take no time.
type consumerRig struct {
	t    *testing.T
	m    *membership.ConsumerMachine
	now  time.Duration
	wake time.Duration

	epoch       int32
	granted     []int32
	refusals    []wire.Code // error codes for the next heartbeats
	commitCodes []wire.Code // error codes for the next commits
	throttle    time.Duration
	group       wire.ConsumerDescribeReply // the describe response, without the member under test
	target      []int32

	rigLog
}

// A rigLog records the machine's actions since the last reset.
type rigLog struct {
	heartbeats          []wire.ConsumerHeartbeat
	beatsAt, describeAt []time.Duration
	finds, refreshes    int
	calledAt            map[membership.Kind]time.Duration
	gone                string
	coming              string
	answers             []wire.Code
	plain               *membership.Plain
	retrying            error
	unexpected          wire.Code
	ended               *membership.End
}

// newConsumerRig returns a member that has not started. Its join gets epoch 1
// and partitions 0 and 1.
func newConsumerRig(t *testing.T, cfg membership.Config) *consumerRig {
	t.Helper()
	cfg.Group, cfg.HoldAfter = "g", cmp.Or(cfg.HoldAfter, 300*time.Millisecond)
	m, err := membership.NewConsumer(cfg)
	if err != nil {
		t.Fatal(err)
	}
	r := &consumerRig{t: t, m: m, epoch: 1, granted: []int32{0, 1}, target: []int32{0, 1}}
	r.group.Epoch, r.group.AssignmentEpoch = 1, 1
	r.reset()
	r.step(membership.Subscribe{
		Topics: []string{"t"}, Known: []membership.TopicCount{{Topic: "t", Partitions: 4, ID: rigTopicID}},
	})
	return r
}

// joinedRig returns a member whose next heartbeat is due in one interval.
func joinedRig(t *testing.T, cfg membership.Config) *consumerRig {
	t.Helper()
	r := newConsumerRig(t, cfg)
	r.step(membership.Start{})
	r.run(brokerInterval)
	r.reset()
	return r
}

func (r *consumerRig) reset() { r.rigLog = rigLog{calledAt: map[membership.Kind]time.Duration{}} }

// run lets time pass.
func (r *consumerRig) run(d time.Duration) {
	end := r.now + d
	for r.wake <= end {
		r.now = r.wake
		r.step(membership.Tick{})
	}
	r.now = end
}

func (r *consumerRig) step(in membership.Input) {
	for queue := []membership.Input{in}; len(queue) > 0; queue = queue[1:] {
		out := r.m.Step(r.now, queue[0])
		r.wake = out.Wake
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
		for _, a := range out.Answers {
			r.answers = append(r.answers, a.Codes...)
		}
		if c := out.Callback; c != nil {
			r.calledAt[c.Kind], r.gone = r.now, membership.DescribePartitions(c.Gone)
			queue = append(queue, membership.CallbackDone{ID: c.ID})
		}
		for _, request := range out.Requests {
			queue = append(queue, membership.Replied{ID: request.ID, Body: r.respond(request.Body)})
		}
	}
}

func nextCode(codes *[]wire.Code) (code wire.Code) {
	if len(*codes) > 0 {
		code, *codes = (*codes)[0], (*codes)[1:]
	}
	return code
}

func (r *consumerRig) respond(request wire.Request) wire.Reply {
	switch request := request.(type) {
	case wire.ConsumerHeartbeat:
		r.heartbeats, r.beatsAt = append(r.heartbeats, request), append(r.beatsAt, r.now)
		return wire.ConsumerHeartbeatReply{
			Code: nextCode(&r.refusals), Epoch: r.epoch, Interval: brokerInterval, Throttle: r.throttle,
			Assignment: new(ofTopic(r.granted...)),
		}
	case wire.ConsumerDescribe:
		r.describeAt = append(r.describeAt, r.now)
		reply := r.group
		reply.Throttle = r.throttle
		reply.Members = append(slices.Clone(reply.Members), wire.DescribedMember{
			ID: r.m.Status().MemberID, Epoch: r.epoch, Owned: ofTopic(r.granted...), Target: ofTopic(r.target...),
		})
		return reply
	case wire.Commit:
		return wire.CommitReply{Codes: []wire.Code{nextCode(&r.commitCodes)}}
	}
	r.finds++
	return wire.FindCoordinatorReply{}
}

// revoke moves partition 1 to another member. It returns after the heartbeat
// that reports the change.
func (r *consumerRig) revoke(to string, itsEpoch int32) {
	r.granted, r.target = []int32{0}, []int32{0}
	r.group.Epoch, r.group.AssignmentEpoch = 2, 2
	r.group.Members = append(r.group.Members, wire.DescribedMember{ID: to, Epoch: itsEpoch, Target: ofTopic(1)})
	r.run(brokerInterval)
}

// await adds partition 2, which another member owns, to this member's target
// assignment. It returns after the next heartbeat.
func (r *consumerRig) await(from string) {
	r.epoch, r.target = 2, []int32{0, 1, 2}
	r.group.Epoch, r.group.AssignmentEpoch = 2, 2
	r.group.Members = append(r.group.Members, wire.DescribedMember{ID: from, Epoch: 1, Owned: ofTopic(2)})
	r.run(brokerInterval)
}

// epochs returns the epoch of each heartbeat.
func (r *consumerRig) epochs() (list []int32) {
	for _, h := range r.heartbeats {
		list = append(list, h.Epoch)
	}
	return list
}

func (r *consumerRig) called(kind membership.Kind) bool {
	_, ok := r.calledAt[kind]
	return ok
}

func (r *consumerRig) wantOwned(want string) {
	r.t.Helper()
	if got := membership.DescribePartitions(r.m.Owned()); got != want {
		r.t.Errorf("the member processes %s, want %s", got, want)
	}
}

func (r *consumerRig) wantEnd(want error) {
	r.t.Helper()
	if r.ended == nil || !errors.Is(r.ended.Err, want) {
		r.t.Errorf("end = %+v, want %v", r.ended, want)
	}
}
