package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// wantCommitBackoff fails the commit in flight, and waits for its retry. Jitter
// may add half to the least backoff.
func (r *rig) wantCommitBackoff(least time.Duration) {
	r.t.Helper()
	failed := r.now
	r.reply(commitReply(wire.CoordinatorLoading))
	r.awaitRequest()

	if got, most := r.now-failed, least*3/2; got < least || got > most {
		r.t.Errorf("backoff = %v, want %v to %v", got, least, most)
	}
}

func TestCommitBackoffDoublesUntilCommitSucceeds(t *testing.T) {
	r := newStableRig(t, Config{Heartbeat: 20 * time.Second})

	r.commit(1, 0, 1)

	// The backoff starts at 100 ms, and jitter may take a fifth off.
	r.wantCommitBackoff(80 * time.Millisecond)
	r.wantCommitBackoff(160 * time.Millisecond)
	r.wantCommitBackoff(320 * time.Millisecond)

	r.reply(commitReply(wire.None))
	r.commit(2, 0, 2)

	r.wantCommitBackoff(80 * time.Millisecond)
}

func TestNewGenerationRetriesCommitWithoutBackoff(t *testing.T) {
	r := newStableRig(t, Config{RetryMin: 20 * time.Second, RetryMax: 20 * time.Second})
	r.commit(1, 0, 5)
	r.reply(commitReply(wire.CoordinatorLoading))

	r.rejoin()
	r.completeRound(2, 0, 1)

	r.wantCommitIn(2)
}

func TestSingleAttemptReportsFailureWithoutBackoff(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.RequestTimedOut, wire.GroupAuthorizationFailed} {
		t.Run(code.String(), func(t *testing.T) {
			r := newStableRig(t, Config{SingleAttempt: true, OutlastsDenial: true})

			for _, id := range []uint64{1, 2, 3} {
				r.commit(id, 0, 5)
				r.reply(commitReply(code))

				r.wantAnswer(id, code)
			}
		})
	}
}

func TestUnansweredRenewalTimesOut(t *testing.T) {
	r := newStableRig(t, longSession)
	start := r.now

	r.step(Commit{ID: 1, Offsets: withMetadata(9, ""), Renewals: 1})
	r.wake()

	r.wantAnswer(1, wire.RequestTimedOut)
	r.wantElapsed(start, RenewalPatience)
}
