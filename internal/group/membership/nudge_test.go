package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// rareHeartbeats leaves nudges as the only cause of heartbeats in these tests.
var rareHeartbeats = Config{Heartbeat: time.Minute, Session: 10 * time.Minute}

// newNudgedRig returns a member whose heartbeat for a nudge is in flight.
func newNudgedRig(t *testing.T) *rig {
	t.Helper()
	r := newStableRig(t, rareHeartbeats)
	r.now += time.Second
	r.step(Nudged{})
	wantRequest[wire.Heartbeat](r)
	return r
}

func TestNudgesCauseAtMostOneHeartbeatPerPause(t *testing.T) {
	tests := map[string]struct {
		after         time.Duration
		wantHeartbeat bool
	}{
		"at once":               {after: 0},
		"just within the pause": {after: nudgePause - 1},
		"as the pause ends":     {after: nudgePause, wantHeartbeat: true},
		"after the pause":       {after: 2 * nudgePause, wantHeartbeat: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newNudgedRig(t)
			r.reply(wire.HeartbeatReply{})

			r.now += test.after
			r.step(Nudged{})

			wantRequestIf[wire.Heartbeat](r, test.wantHeartbeat)
		})
	}
}

func TestNudgeWithinPauseCausesHeartbeatAfterIt(t *testing.T) {
	r := newNudgedRig(t)
	first := r.now
	r.reply(wire.HeartbeatReply{})

	r.step(Nudged{})
	r.awaitRequest()

	wantRequest[wire.Heartbeat](r)
	r.wantElapsed(first, nudgePause)
}

func TestNudgeDuringSyncCausesHeartbeatAfterIt(t *testing.T) {
	r := newJoiningRig(t, rareHeartbeats)
	r.reply(asFollower(1))

	r.stepKeepingOutput(Nudged{})
	r.sync()

	wantRequest[wire.Heartbeat](r)
}

// The heartbeat in flight may have been too early to see the rebalance.
func TestNudgeDuringHeartbeatCausesExactlyOneMore(t *testing.T) {
	r := newNudgedRig(t)
	inFlight := r.lastRequest()

	r.now += nudgePause
	r.step(Nudged{})

	r.wantNoRequest()
	r.replyTo(inFlight, wire.HeartbeatReply{})
	wantRequest[wire.Heartbeat](r)
	r.reply(wire.HeartbeatReply{})
	r.wantNoRequest()
	if got := r.out.Wake - r.now; got < time.Second {
		t.Errorf("time until Step().Wake = %v, want at least 1s", got)
	}
}
