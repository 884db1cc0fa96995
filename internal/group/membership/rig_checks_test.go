package membership

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// These checks read the member and the output of its last step. Each ends the
// test if it fails, because later steps build on what it checks.

// describe renders the last output and the member, for failure messages.
func (r *rig) describe() string {
	return fmt.Sprintf("%q (at %v: %s)", DescribeOutput(&r.out), r.now, r.m.Describe())
}

// sends reports whether the last step sent a request of type T.
func sends[T wire.Request](r *rig) bool {
	return slices.ContainsFunc(r.out.Requests, func(request Request) bool {
		_, ok := request.Body.(T)
		return ok
	})
}

// wantRequest returns the only request of the last step, which must be a T.
func wantRequest[T wire.Request](r *rig) T {
	r.t.Helper()
	if len(r.out.Requests) != 1 || !sends[T](r) {
		r.t.Fatalf("Step() = %s, want one request, a %v", r.describe(), reflect.TypeFor[T]())
	}
	return r.out.Requests[0].Body.(T)
}

func (r *rig) wantNoRequest() {
	r.t.Helper()
	if len(r.out.Requests) > 0 {
		r.t.Fatalf("Step() = %s, want no request", r.describe())
	}
}

// wantRequestIf wants one request of type T if sent is true, or else none.
func wantRequestIf[T wire.Request](r *rig, sent bool) {
	r.t.Helper()
	if sent {
		wantRequest[T](r)
	} else {
		r.wantNoRequest()
	}
}

func (r *rig) wantHeartbeatIn(generation int32) {
	r.t.Helper()
	if got := wantRequest[wire.Heartbeat](r).Generation; got != generation {
		r.t.Fatalf("Heartbeat.Generation = %d, want %d", got, generation)
	}
}

func (r *rig) wantCommitIn(generation int32) {
	r.t.Helper()
	if got := wantRequest[wire.Commit](r).Generation; got != generation {
		r.t.Fatalf("OffsetCommit.Generation = %d, want %d", got, generation)
	}
}

func (r *rig) wantCommitOf(offsets ...wire.Offset) {
	r.t.Helper()
	if got := wantRequest[wire.Commit](r).Offsets; !slices.Equal(got, offsets) {
		r.t.Fatalf("OffsetCommit.Offsets = %+v, want %+v", got, offsets)
	}
}

// sentSubscription decodes the first assignor's metadata in the JoinGroup
// request that the last step must have sent.
func (r *rig) sentSubscription() protocol.Subscription {
	r.t.Helper()
	join := wantRequest[wire.Join](r)
	subscription, err := protocol.DecodeSubscription(join.Offers[0].Metadata)
	if err != nil {
		r.t.Fatalf("DecodeSubscription() = %v, want no error", err)
	}
	return subscription
}

// sentUserData decodes the user data of sentSubscription.
func (r *rig) sentUserData() protocol.UserData {
	r.t.Helper()
	data, ok, err := protocol.DecodeUserData(r.sentSubscription().UserData)
	if !ok || err != nil {
		r.t.Fatalf("DecodeUserData() = %t, %v, want true and no error", ok, err)
	}
	return data
}

// wantJoinClaiming wants a JoinGroup that lists these partitions as owned.
func (r *rig) wantJoinClaiming(partitions string) {
	r.t.Helper()
	r.wantPartitions("Subscription.Owned", newSet(r.sentSubscription().Owned), partitions)
}

func (r *rig) wantJoinWithTopics(topics ...string) {
	r.t.Helper()
	if got := r.sentSubscription().Topics; !slices.Equal(got, topics) {
		r.t.Fatalf("Subscription.Topics = %q, want %q", got, topics)
	}
}

// wantPartitions compares partitions in the notation of DescribePartitions.
func (r *rig) wantPartitions(name string, list []strategy.TopicPartition, want string) {
	r.t.Helper()
	if got := DescribePartitions(list); got != want {
		r.t.Fatalf("%s = %s, want %s: %s", name, got, want, r.describe())
	}
}

// wantComing wants the last step to replace the partitions to prefetch.
func (r *rig) wantComing(partitions string) {
	r.t.Helper()
	if r.out.Coming == nil {
		r.t.Fatalf("Step().Coming = nil, want %s: %s", partitions, r.describe())
	}
	r.wantPartitions("Step().Coming", *r.out.Coming, partitions)
}

// wantCallback returns the callback that the last step must have begun.
func (r *rig) wantCallback(kind Kind, partitions string) *Callback {
	r.t.Helper()
	callback := r.out.Callback
	if callback == nil || callback.Kind != kind || DescribePartitions(callback.Partitions) != partitions {
		r.t.Fatalf("Step() = %s, want callback %v %s", r.describe(), kind, partitions)
	}
	return callback
}

func (r *rig) wantNoCallback() {
	r.t.Helper()
	if r.out.Callback != nil {
		r.t.Fatalf("Step() = %s, want no callback", r.describe())
	}
}

// wantLostIf wants the loss of t-0 and t-1 if lost is true, and no callback
// otherwise.
func (r *rig) wantLostIf(lost bool) {
	r.t.Helper()
	if lost {
		r.wantCallback(Lost, "t[0-1]")
	} else {
		r.wantNoCallback()
	}
}

// wantCancelled checks whether the last step cancelled the running callback.
func (r *rig) wantCancelled(running *Callback, cancelled bool) {
	r.t.Helper()
	var want uint64
	if cancelled {
		want = running.ID
	}
	if r.out.Cancel != want {
		r.t.Fatalf("Step().Cancel = %d, want %d: %s", r.out.Cancel, want, r.describe())
	}
}

// wantAnswer wants the result of exactly one commit.
func (r *rig) wantAnswer(id uint64, codes ...wire.Code) {
	r.t.Helper()
	if want := []Answer{{ID: id, Codes: codes}}; !reflect.DeepEqual(r.out.Answers, want) {
		r.t.Fatalf("Step().Answers = %v, want %v: %s", r.out.Answers, want, r.describe())
	}
}

func (r *rig) wantNoAnswer() {
	r.t.Helper()
	if len(r.out.Answers) > 0 {
		r.t.Fatalf("Step().Answers = %v, want none: %s", r.out.Answers, r.describe())
	}
}

func (r *rig) wantState(want State) {
	r.t.Helper()
	if got := r.m.State(); got != want {
		r.t.Fatalf("State() = %v, want %v: %s", got, want, r.describe())
	}
}

// wantStableFor lets time pass and accepts heartbeats. The member must start no
// rebalance meanwhile.
func (r *rig) wantStableFor(d time.Duration) {
	r.t.Helper()
	r.wantState(Stable)
	for end := r.now + d; r.now < end; {
		r.wakeAndAcceptHeartbeat()
		r.wantState(Stable)
	}
}

func (r *rig) wantLossCode(want wire.Code) {
	r.t.Helper()
	if got := r.m.LossCode(); got != want {
		r.t.Fatalf("LossCode() = %v, want %v", got, want)
	}
}

// wantRefused checks why the last input was refused. Nil means that it was not.
func (r *rig) wantRefused(want error) {
	r.t.Helper()
	if !errors.Is(r.out.Refused, want) {
		r.t.Fatalf("Step().Refused = %v, want %v", r.out.Refused, want)
	}
}

func (r *rig) wantDrained(want bool) {
	r.t.Helper()
	if r.out.Drained != want {
		r.t.Fatalf("Step().Drained = %t, want %t: %s", r.out.Drained, want, r.describe())
	}
}

func (r *rig) wantWakeAt(want Time) {
	r.t.Helper()
	if r.out.Wake != want {
		r.t.Fatalf("Step().Wake = %v, want %v: %s", r.out.Wake, want, r.describe())
	}
}

// wantElapsed checks how much time has passed since start.
func (r *rig) wantElapsed(start Time, want time.Duration) {
	r.t.Helper()
	if got := r.now - start; got != want {
		r.t.Fatalf("Step() = %s after %v, want it after %v", r.describe(), got, want)
	}
}

// wantEnd wants the shutdown to be complete, with this error or none.
func (r *rig) wantEnd(want error) {
	r.t.Helper()
	if r.out.Ended == nil || !errors.Is(r.out.Ended.Err, want) {
		r.t.Fatalf("Step() = %s, want it to end with error %v", r.describe(), want)
	}
}

func (r *rig) wantEndWithAnyError() {
	r.t.Helper()
	if r.out.Ended == nil || r.out.Ended.Err == nil {
		r.t.Fatalf("Step() = %s, want it to end with an error", r.describe())
	}
}

func (r *rig) wantNoEnd() {
	r.t.Helper()
	if r.out.Ended != nil {
		r.t.Fatalf("Step().Ended = %+v, want nil", r.out.Ended)
	}
}
