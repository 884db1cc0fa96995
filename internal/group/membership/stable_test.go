package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestUnansweredHeartbeatStartsRediscovery(t *testing.T) {
	tests := map[string]struct {
		cfg       Config
		wantAfter time.Duration
	}{
		"after the request timeout": {
			cfg: Config{
				Session: 20 * time.Second, Rebalance: 10 * time.Second,
				Heartbeat: time.Second, Request: 2 * time.Second,
			},
			wantAfter: 2 * time.Second,
		},
		"after half of a short session": {
			cfg:       Config{Session: 20 * time.Second},
			wantAfter: 10 * time.Second,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, test.cfg)
			r.awaitRequest()
			sent := r.now

			r.wake()

			r.wantState(Rediscovering)
			r.wantElapsed(sent, test.wantAfter)
			r.wantPartitions("Owned()", r.m.Owned(), "t[0-1]")
		})
	}
}

func TestIllegalGenerationBeforeJoinKeepsPartitions(t *testing.T) {
	r := newStableRig(t, Config{})
	r.awaitRequest()
	heartbeat := r.lastRequest()
	r.rejoin() // the join waits for the heartbeat's response

	r.replyTo(heartbeat, wire.HeartbeatReply{Code: wire.IllegalGeneration})

	r.wantNoCallback()
	r.wantState(Joining)
	r.wantJoinClaiming("t[0-1]")
}

func TestIllegalGenerationWhileAssigningKeepsPartitions(t *testing.T) {
	r := newStableRig(t, Config{})
	r.rejoin()
	r.reply(asLeader(2))
	r.awaitRequest()
	r.wantHeartbeatIn(2)
	r.wantState(Assigning)

	r.reply(wire.HeartbeatReply{Code: wire.IllegalGeneration})

	r.wantNoCallback()
	r.wantState(Joining)
	r.wantJoinClaiming("t[0-1]")
}

// The delay is 1% of the time since the announcement, between minHeartbeatDelay
// and the default interval of 3 s.
func TestHeartbeatsStartFrequentWhileRebalanceIsExpected(t *testing.T) {
	tests := map[string]struct {
		next announcedRound
		now  Time
		want time.Duration
	}{
		"none announced": {now: time.Minute, want: 3 * time.Second},
		"just announced": {next: announcedRound{since: time.Minute}, now: time.Minute, want: 30 * time.Millisecond},
		"announced 20s ago": {
			next: announcedRound{since: time.Minute},
			now:  time.Minute + 20*time.Second,
			want: 200 * time.Millisecond,
		},
		"announced an hour ago": {next: announcedRound{since: 1}, now: time.Hour, want: 3 * time.Second},
		"announced with a time": {
			next: announcedRound{since: time.Minute, at: time.Hour},
			now:  time.Minute,
			want: 3 * time.Second,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{HandOver: true})
			r.m.next = test.next
			r.m.now = test.now

			got := r.m.heartbeatDelay()

			if got != test.want {
				t.Errorf("heartbeatDelay() = %v, want %v", got, test.want)
			}
		})
	}
}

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
