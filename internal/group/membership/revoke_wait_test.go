package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// allFollowHints is the follow-up that a leader announces if every member
// follows hand-over hints.
var allFollowHints = announcedRound{since: 1}

func (r *rig) wantRevokeWait(want time.Duration) {
	r.t.Helper()
	if got := r.m.revokeWait(); got != want {
		r.t.Errorf("revokeWait() = %v, want %v", got, want)
	}
}

// The wait is shortRevoke (10 ms) plus an estimate of at most longRevoke (100
// ms). A fast commit lowers that estimate by only a quarter.
func TestJoinWaitsForRevokeAboutAsLongAsRecentCommitsTook(t *testing.T) {
	tests := map[string]struct {
		commitsTake []time.Duration
		want        time.Duration
	}{
		"no commit":       {want: 10 * ms},
		"one commit":      {commitsTake: []time.Duration{40 * ms}, want: 50 * ms},
		"then a fast one": {commitsTake: []time.Duration{40 * ms, 8 * ms}, want: 40 * ms},
		"then a slow one": {commitsTake: []time.Duration{40 * ms, 8 * ms, 300 * ms}, want: 110 * ms},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true})
			r.m.next = allFollowHints

			for i, took := range test.commitsTake {
				r.commit(1, 0, int64(i))
				r.now += took
				r.reply(commitReply(wire.None))
			}

			r.wantRevokeWait(test.want)
		})
	}
}

func TestJoinWaitsForRevokeOnlyIfLastOneWasFast(t *testing.T) {
	tests := map[string]struct{ revokeTakes, want time.Duration }{
		"at the limit":    {revokeTakes: 100 * ms, want: 110 * ms},
		"above the limit": {revokeTakes: 101 * ms, want: 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{HandOver: true})
			r.rejoin()
			r.completeRound(2, 0)

			r.now += test.revokeTakes
			r.finishCallback()
			r.m.next = allFollowHints

			r.wantRevokeWait(test.want)
		})
	}
}

// The wait is mixedGroupRevoke, but at most an eighth of the rebalance timeout.
func TestJoinWaitsLongerForRevokeIfSomeMemberIgnoresHints(t *testing.T) {
	tests := map[string]struct{ rebalance, revokeTook, want time.Duration }{
		"no Revoke yet":           {want: time.Second},
		"Revoke at the limit":     {revokeTook: time.Second, want: time.Second},
		"Revoke above the limit":  {revokeTook: time.Second + 1, want: 0},
		"short rebalance timeout": {rebalance: 4 * time.Second, want: 500 * ms},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{HandOver: true, Rebalance: test.rebalance})

			r.m.callbacks.revokeTook = test.revokeTook

			r.wantRevokeWait(test.want)
		})
	}
}

func TestJoinDoesNotWaitForRevokeWithoutHandOver(t *testing.T) {
	r := newRig(t, Config{})

	r.wantRevokeWait(0)
}
