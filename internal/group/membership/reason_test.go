package membership

import (
	"slices"
	"testing"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestNewMemberReportsFirstJoinAsReason(t *testing.T) {
	r := newRig(t, Config{})

	want := Reason{Cause: FirstJoin, Text: "joining for the first time"}
	if got := r.m.Status().Reason; got != want {
		t.Errorf("Status().Reason = %+v, want %+v", got, want)
	}
}

func TestStatusReportsReasonForRejoining(t *testing.T) {
	unknownMember := Reason{Cause: UnknownMember, Text: "heartbeat refused: the group does not know the member"}
	tests := map[string]struct {
		event func(*rig)
		want  Reason
	}{
		"none": {
			event: func(*rig) {},
		},
		"Rejoin": {
			event: func(r *rig) { r.step(Rejoin{}) },
			want:  Reason{Cause: Asked},
		},
		"Rejoin with a cause": {
			event: func(r *rig) { r.step(Rejoin{Reason: "lag", Cause: SignalsChanged}) },
			want:  Reason{Cause: SignalsChanged, Text: "lag"},
		},
		"group rebalances": {
			event: func(r *rig) { r.heartbeat(wire.RebalanceInProgress) },
			want:  Reason{Cause: GroupRebalances, Text: "the group is rebalancing"},
		},
		"unknown member": {
			event: func(r *rig) { r.heartbeat(wire.UnknownMemberID) },
			want:  unknownMember,
		},
		"unknown member after a broken connection": {
			event: func(r *rig) {
				r.awaitRequest()
				r.stepKeepingOutput(Disconnected{Lane: Offsets})
				r.reply(wire.HeartbeatReply{Code: wire.UnknownMemberID})
			},
			want: unknownMember,
		},
		"session expired": {
			event: func(r *rig) { r.advance(r.m.cfg.Session) },
			want:  Reason{Cause: SessionExpired, Text: "session expired"},
		},
		"subscription changed": {
			event: func(r *rig) { r.step(Subscribe{Topics: []string{"t", "u"}}) },
			want:  Reason{Cause: Subscribed, Text: "the subscription changed"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})

			test.event(r)

			got := r.m.Status().Reason
			if got != test.want {
				t.Errorf("Status().Reason = %+v, want %+v", got, test.want)
			}
			if got.Cause != "" && !slices.Contains(Causes, got.Cause) {
				t.Errorf("Status().Reason.Cause = %q, want one of Causes", got.Cause)
			}
		})
	}
}
