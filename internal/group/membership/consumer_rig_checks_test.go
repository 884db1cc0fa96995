package membership_test

import (
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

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
