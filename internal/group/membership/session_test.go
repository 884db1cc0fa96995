package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func (r *rig) wantNothingLost() {
	r.t.Helper()
	r.wantPartitions("lost partitions", r.m.lost.plus(r.m.lostInRevoke), "nothing")
}

func TestSessionExpiresWithoutResponses(t *testing.T) {
	const session = 20 * time.Second
	r := newStableRig(t, Config{
		Session: session, Rebalance: 10 * time.Second, Heartbeat: time.Second, Request: 2 * time.Second,
	})
	r.awaitRequest()
	sent := r.now

	for r.m.State() != Discovering && r.now < time.Hour {
		r.wake()
	}

	if got := r.now - sent; got > session {
		t.Errorf("time from the first heartbeat to expiry = %v, want at most %v", got, session)
	}
	r.wantPartitions("Owned()", r.m.Owned(), "nothing")
}

// Time spent in a join does not count towards the session.
func TestDisconnectedMemberKeepsPartitionsUntilSessionExpires(t *testing.T) {
	tests := map[string]struct{ inJoinFor time.Duration }{
		"stable":  {},
		"joining": {inJoinFor: 30 * time.Second},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			if test.inJoinFor > 0 {
				r.rejoin()
				r.now += test.inJoinFor
			}
			disconnected := r.now

			r.step(Disconnected{Lane: Group})

			r.wantState(Rediscovering)
			r.wantPartitions("Owned()", r.m.Owned(), "t[0-1]")
			if want := []Lane{Group, Offsets}; !slices.Equal(r.out.Close, want) {
				t.Fatalf("Step().Close = %v, want %v", r.out.Close, want)
			}

			for r.out.Callback == nil {
				r.wake()
				for _, request := range r.out.Requests {
					if request.Lane != Any || request.Node != -1 {
						t.Fatalf("Step() sends %+v, want only requests to any broker", request)
					}
				}
			}

			r.wantCallback(Lost, "t[0-1]")
			r.wantElapsed(disconnected, 45*time.Second)
			r.wantLossCode(wire.None)
			if got, want := r.m.Status().Reason.Text, "session expired"; got != want {
				t.Errorf("Status().Reason.Text = %q, want %q", got, want)
			}
		})
	}
}

func TestSessionOutlastsSlowRevoke(t *testing.T) {
	r := newStableRig(t, Config{Offers: []Offer{eager("c")}})

	for r.now < 2*time.Minute {
		r.heartbeat(wire.RebalanceInProgress)
	}

	r.wantNothingLost()
	r.wantState(Revoking)
}

func TestSessionOutlastsSlowJoin(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()

	// The default session timeout is 45 s, and the rebalance timeout 60 s.
	r.now += 50 * time.Second
	r.reply(asLeader(2))

	r.wantNothingLost()
	r.wantState(Assigning)
}

// The join takes longer than the default session of 45 s. The assignor and the
// sync together take just under that.
func TestSessionOutlastsSlowAssignorAndSync(t *testing.T) {
	tests := map[string]struct{ leaves bool }{
		"member stays":  {},
		"member leaves": {leaves: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			r.now += 50 * time.Second
			r.reply(asLeader(2))
			r.awaitRequest() // this heartbeat gets no response

			r.now += 15 * time.Second
			r.step(Computed{Generation: 2})
			if test.leaves {
				r.stepKeepingOutput(Leave{Prompt: true})
			}
			r.now += 29 * time.Second
			r.reply(wire.SyncReply{Code: wire.RebalanceInProgress})

			r.wantNothingLost()
		})
	}
}
