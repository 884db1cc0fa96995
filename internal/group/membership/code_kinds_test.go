package membership

import (
	"strings"
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// For every request, a transient error leads to a retry, and a coordinator's
// move to rediscovery. A fatal error ends the member. Any other code causes
// rediscovery, except for commits and LeaveGroup.
func TestEveryErrorCodeIsHandledByItsKind(t *testing.T) {
	tests := map[string]struct {
		send  func(*testing.T) *rig // returns a member with the request in flight
		reply func(wire.Code) wire.Reply

		// The next action by kind of code. CODE stands for the code's name.
		wantTransient, wantFinal, wantOther string
	}{
		"find coordinator": {
			send:          func(t *testing.T) *rig { return newRig(t, Config{}) },
			reply:         func(code wire.Code) wire.Reply { return wire.FindCoordinatorReply{Code: code, Node: -1} },
			wantTransient: "FindCoordinator", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"first join": {
			send:          func(t *testing.T) *rig { return newJoiningRig(t, Config{}) },
			reply:         func(code wire.Code) wire.Reply { return wire.JoinReply{Code: code} },
			wantTransient: "JoinGroup", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"later join": {
			send: func(t *testing.T) *rig {
				r := newStableRig(t, Config{})
				r.rejoin()
				return r
			},
			reply:         func(code wire.Code) wire.Reply { return wire.JoinReply{Code: code} },
			wantTransient: "JoinGroup", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"sync": {
			send: func(t *testing.T) *rig {
				r := newStableRig(t, Config{})
				r.rejoin()
				r.reply(asFollower(2))
				return r
			},
			reply:         func(code wire.Code) wire.Reply { return wire.SyncReply{Code: code} },
			wantTransient: "JoinGroup", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"sync while leaving": {
			send:          func(t *testing.T) *rig { return newLeavingInSyncRig(t, 2) },
			reply:         func(code wire.Code) wire.Reply { return wire.SyncReply{Code: code} },
			wantTransient: "LeaveGroup", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"heartbeat": {
			send: func(t *testing.T) *rig {
				r := newStableRig(t, Config{})
				r.awaitRequest()
				return r
			},
			reply:         func(code wire.Code) wire.Reply { return wire.HeartbeatReply{Code: code} },
			wantTransient: "Heartbeat", wantFinal: "ends: CODE", wantOther: "FindCoordinator",
		},
		"commit": {
			send: func(t *testing.T) *rig {
				r := newStableRig(t, Config{})
				r.commit(1, 0, 1)
				return r
			},
			reply:         func(code wire.Code) wire.Reply { return commitReply(code) },
			wantTransient: "OffsetCommit", wantFinal: "ends: CODE", wantOther: "answers CODE",
		},
		"leave": {
			send: func(t *testing.T) *rig {
				r := newStableRig(t, Config{})
				r.step(Leave{})
				r.finishCallback()
				return r
			},
			reply:         func(code wire.Code) wire.Reply { return wire.LeaveReply{Code: code} },
			wantTransient: "LeaveGroup", wantFinal: "ends", wantOther: "ends",
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			actions := map[wire.Kind]string{
				wire.Transient: test.wantTransient,
				wire.Moved:     "FindCoordinator",
				wire.Final:     test.wantFinal,
				wire.OfRequest: test.wantOther,
			}
			for _, code := range codesHandledByKind() {
				r := test.send(t)
				owned := len(r.m.Owned())
				start := r.now
				ofHeartbeat := sends[wire.Heartbeat](r)

				r.reply(test.reply(code))
				got := r.nextAction(ofHeartbeat)

				want := strings.ReplaceAll(actions[code.Kind()], "CODE", code.String())
				if got != want {
					t.Errorf("%v: nextAction() = %q, want %q", code, got, want)
				}
				if delay := r.now - start; delay >= r.m.cfg.Heartbeat {
					t.Errorf("%v: delay of the next action = %v, want less than %v", code, delay, r.m.cfg.Heartbeat)
				}
				if len(r.m.Owned()) < owned && !strings.HasPrefix(want, "ends") {
					t.Errorf("%v: Owned() = %v, want %d partitions", code, r.m.Owned(), owned)
				}
			}
		})
	}
}

// codesHandledByKind lists known and unknown error codes. It omits those about
// the membership, which codes_test.go tests one by one.
func codesHandledByKind() []wire.Code {
	var codes []wire.Code
	// The range extends past Kafka's codes at both ends.
	for code := wire.Code(-2); code < 200; code++ {
		if code != wire.None && code != wire.GroupIDNotFound && code.Kind() != wire.OfMember {
			codes = append(codes, code)
		}
	}
	return codes
}

// nextAction runs the member until it shuts down, completes a commit or sends a
// request, and names that action. It finishes callbacks on the way.
func (r *rig) nextAction(heartbeatsCount bool) string {
	r.t.Helper()
	// The limit only ends a test whose member does nothing.
	for range 50 {
		switch {
		case r.out.Ended != nil && r.out.Ended.Err != nil:
			return "ends: " + r.out.Ended.Err.Error()
		case r.out.Ended != nil:
			return "ends"
		case r.m.callbacks.running != nil:
			r.step(CallbackDone{ID: r.m.callbacks.running.ID})
		case len(r.out.Answers) > 0:
			return "answers " + r.out.Answers[0].Codes[0].String()
		case len(r.out.Requests) > 0:
			name := strings.Fields(wire.Describe(r.lastRequest().Body))[0]
			if name != "Heartbeat" || heartbeatsCount {
				return name
			}
			r.reply(wire.HeartbeatReply{})
		case r.out.Wake == Never:
			return "nothing"
		default:
			r.wake()
		}
	}
	return "only heartbeats"
}
