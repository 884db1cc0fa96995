package membership

import (
	"maps"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// newPartlyCommittedRig returns a member that has stored offset 1 of t-0. Of
// the next request, the broker has stored commit 3 (offset 2 of t-1), and has
// asked for a retry of commit 2 (offset 2 of t-0).
func newPartlyCommittedRig(t *testing.T) *rig {
	t.Helper()
	r := newStableRig(t, Config{})
	r.commit(1, 0, 1)
	first := r.lastRequest()
	r.commit(2, 0, 2)
	r.commit(3, 1, 2)

	r.replyTo(first, commitReply(wire.None))
	r.reply(commitReply(wire.CoordinatorLoading, wire.None))
	return r
}

func TestOnlyFailedPartitionOfCommitRequestIsRetried(t *testing.T) {
	r := newPartlyCommittedRig(t)

	r.wantAnswer(3, wire.None)
	r.awaitRequest()
	r.wantCommitOf(offsetAt(0, 2))
}

func TestCommitIsRetriedIfResponseLacksItsCode(t *testing.T) {
	r := newPartlyCommittedRig(t)
	r.awaitRequest()

	r.reply(commitReply())

	r.wantNoAnswer()
	r.awaitRequest()
	r.wantCommitOf(offsetAt(0, 2))
}

func TestCommitIsSentOnlyAboveStoredOffset(t *testing.T) {
	later := []wire.Offset{offsetAt(0, 2), offsetAt(1, 3)}
	tests := map[string]struct {
		storedLater []wire.Offset
		commit      wire.Offset
		wantSent    bool
	}{
		"stored before a rejection":  {commit: offsetAt(0, 1)},
		"rejected":                   {commit: offsetAt(0, 2), wantSent: true},
		"stored beside a failure":    {commit: offsetAt(1, 2)},
		"lower":                      {commit: offsetAt(1, 1)},
		"higher":                     {commit: offsetAt(1, 3), wantSent: true},
		"below a once rejected one":  {storedLater: later, commit: offsetAt(0, 1)},
		"stored before a higher one": {storedLater: later, commit: offsetAt(1, 2)},
		"stored last":                {storedLater: later, commit: offsetAt(1, 3)},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newPartlyCommittedRig(t)
			r.awaitRequest()
			r.reply(commitReply(wire.TopicAuthorizationFailed))
			r.wantAnswer(2, wire.TopicAuthorizationFailed)
			for _, offset := range test.storedLater {
				r.step(Commit{ID: 4, Offsets: []wire.Offset{offset}})
				r.reply(commitReply(wire.None))
			}

			r.step(Commit{ID: 9, Offsets: []wire.Offset{test.commit}})

			if test.wantSent {
				r.wantCommitOf(test.commit)
				r.wantNoAnswer()
			} else {
				r.wantNoRequest()
				r.wantAnswer(9, wire.None)
			}
		})
	}
}

func TestOffsetZeroIsSentOnlyOnce(t *testing.T) {
	r := newStableRig(t, Config{})
	r.commit(1, 0, 0)
	r.reply(commitReply(wire.None))

	r.commit(2, 0, 0)

	r.wantNoRequest()
	r.wantAnswer(2, wire.None)
}

func TestOnlyUnownedPartitionsOfCommitAreRejected(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Commit{ID: 1, Offsets: []wire.Offset{offsetAt(7, 3), offsetAt(0, 0)}})

	r.wantCommitOf(offsetAt(0, 0))
	r.reply(commitReply(wire.None))
	r.wantAnswer(1, wire.UnknownMemberID, wire.None)
}

func TestQueuedCommitsOfOnePartitionAreMerged(t *testing.T) {
	explicit := func(offset int64, metadata string) Commit {
		return Commit{Offsets: withMetadata(offset, metadata), Explicit: true}
	}
	automatic := func(offset int64) Commit { return Commit{Offsets: withMetadata(offset, "")} }
	renewal := Commit{Offsets: withMetadata(3, "inherited"), Renewals: 1}
	tests := map[string]struct {
		first, second Commit // queued while offset 5 is in flight
		wantSent      []wire.Offset
		wantIgnored   int
	}{
		"new metadata":            {first: explicit(5, "a"), second: automatic(5), wantSent: withMetadata(5, "a")},
		"the last metadata":       {first: explicit(6, "a"), second: explicit(6, "b"), wantSent: withMetadata(6, "b")},
		"nothing new":             {first: explicit(5, ""), second: automatic(4)},
		"below the stored offset": {first: explicit(4, "a"), second: automatic(5), wantIgnored: 1},
		"below a queued offset": {
			first: automatic(7), second: explicit(6, "a"), wantSent: withMetadata(7, ""), wantIgnored: 1,
		},
		"a renewal, then a commit": {first: renewal, second: automatic(6), wantSent: withMetadata(6, "")},
		"a commit, then a renewal": {first: automatic(6), second: renewal, wantSent: withMetadata(6, "")},
		"a renewal, then a lower commit": {
			first: renewal, second: explicit(4, ""), wantSent: withMetadata(5, ""), wantIgnored: 1,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.commit(1, 0, 5)
			inFlight := r.lastRequest()
			test.first.ID = 2
			test.second.ID = 3

			r.step(test.first)
			r.step(test.second)
			r.replyTo(inFlight, commitReply(wire.None))

			ignored := r.out.Ignored
			if test.wantSent == nil {
				r.wantNoRequest()
			} else {
				r.wantCommitOf(test.wantSent...)
				r.reply(commitReply(wire.None))
				ignored = append(ignored, r.out.Ignored...)
			}
			if len(ignored) != test.wantIgnored {
				t.Errorf("Step().Ignored = %+v, want %d", ignored, test.wantIgnored)
			}
			if got := len(r.m.commits.pending); got > 0 {
				t.Errorf("pending commits = %d, want 0", got)
			}
		})
	}
}

func TestCommitPendingAfterRevokeFailsWhenMemberIsRemoved(t *testing.T) {
	r := newStableRig(t, Config{})
	r.commit(1, 1, 5)
	r.rejoin()
	r.completeRound(2, 0)
	r.finishCallback()
	r.wantNoAnswer()

	r.heartbeat(wire.UnknownMemberID)

	r.wantAnswer(1, wire.UnknownMemberID)
}

func TestJoinWaitsOnlyForCommitsOfRevokedPartitions(t *testing.T) {
	const failed, retried = wire.TopicAuthorizationFailed, wire.CoordinatorLoading
	tests := map[string]struct {
		kept, revoked wire.Code // the results of the partitions' commits
		wantState     State
	}{
		"kept partition is pending":    {kept: retried, revoked: failed, wantState: Joining},
		"revoked partition is pending": {kept: failed, revoked: retried, wantState: Revoking},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.step(Commit{ID: 1, Offsets: []wire.Offset{offsetAt(0, 5), offsetAt(1, 5)}})
			r.reply(commitReply(test.kept, test.revoked))
			r.rejoin()
			r.completeRound(2, 0)

			r.finishCallback()

			r.wantState(test.wantState)
			if test.wantState == Joining {
				r.wantJoinClaiming("t[0]")
			}
		})
	}
}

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

// openOffsets counts the pending offsets without a result, by partition.
func (r *rig) openOffsets() map[strategy.TopicPartition]int {
	open := map[strategy.TopicPartition]int{}
	for _, c := range r.m.commits.pending {
		for i, o := range c.Offsets {
			if c.open[i] {
				open[o.TopicPartition]++
			}
		}
	}
	return open
}

// drawCommit returns a commit of any kind. The member does not own partition 7.
func drawCommit(random *rand.Rand) Commit {
	var commit Commit
	for _, partition := range []int32{0, 1, 7} {
		if random.IntN(2) == 0 {
			commit.Offsets = append(commit.Offsets, offsetAt(partition, random.Int64N(6)))
		}
	}

	switch random.IntN(6) {
	case 0:
		commit.Starts = true
	case 1:
		commit.Rewind = true
	case 2:
		commit.Renewals = min(1, len(commit.Offsets))
	}
	return commit
}

// A step reads only a summary of the pending commits. That must not keep a
// shutdown waiting for the coordinator.
func TestLeavingMemberNeverWaitsForAStoredOffset(t *testing.T) {
	codes := []wire.Code{wire.None, wire.None, wire.TopicAuthorizationFailed, wire.CoordinatorLoading}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 1))
		r := newStableRig(t, Config{})
		r.step(Leave{}) // its callback never returns

		for range 40 {
			if request := r.m.inFlight[slotCommit]; request != nil && random.IntN(4) == 0 {
				reply := commitReply(codes[random.IntN(len(codes))], codes[random.IntN(len(codes))])
				r.step(Replied{ID: request.id, Body: reply})
			} else {
				r.step(drawCommit(random))
			}

			got := maps.Clone(r.m.commits.open)
			r.m.due()
			if want := r.openOffsets(); !maps.Equal(got, want) {
				t.Fatalf("seed %d: open offsets after Step() = %v, want %v", seed, got, want)
			}
		}
	}
}
