package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// The broker may still apply a commit whose connection broke, and so overwrite
// a newer one. The member repeats the newer commit after the request timeout.

// longSession puts the first heartbeat after the request timeout.
var longSession = Config{Heartbeat: 90 * time.Second, Session: 100 * time.Second}

func TestCommitIsRepeatedIfUnansweredOneMayOverwriteIt(t *testing.T) {
	tests := map[string]struct {
		unanswered []int64 // offsets of requests whose connection breaks
		stored     int64
		wantRepeat bool
	}{
		"same offset":               {unanswered: []int64{5}, stored: 5},
		"same offset twice":         {unanswered: []int64{5, 5}, stored: 5},
		"higher offset":             {unanswered: []int64{5}, stored: 7, wantRepeat: true},
		"second of two":             {unanswered: []int64{5, 6}, stored: 6, wantRepeat: true},
		"second of two, sent twice": {unanswered: []int64{5, 6, 6}, stored: 6, wantRepeat: true},
		"rewind to first of two":    {unanswered: []int64{5, 6}, stored: 5, wantRepeat: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, longSession)
			var last int64
			for i, offset := range test.unanswered {
				if offset != last { // otherwise the member retries by itself
					r.commit(uint64(1+i), 0, offset)
				}
				r.awaitRequest()
				r.step(Disconnected{Lane: Offsets})
				last = offset
			}

			r.step(Commit{ID: 9, Offsets: []wire.Offset{offsetAt(0, test.stored)}, Rewind: test.stored < last})
			r.awaitRequest()
			storedAt := r.now
			r.reply(commitReply(wire.None))
			r.awaitRequest()

			if test.wantRepeat {
				r.wantCommitOf(offsetAt(0, test.stored))
				// The request timeout of 30 s counts from the disconnection,
				// which was a backoff earlier.
				if got, least := r.now-storedAt, 29*time.Second; got < least {
					t.Errorf("time until the repetition = %v, want at least %v", got, least)
				}
				r.reply(commitReply(wire.None))
				r.awaitRequest()
			}
			wantRequest[wire.Heartbeat](r)
		})
	}
}

// wantCommitTwice accepts a commit of the offsets, and then its repetition.
func (r *rig) wantCommitTwice(offsets ...wire.Offset) {
	r.t.Helper()
	accepted := slices.Repeat([]wire.Code{wire.None}, len(offsets))
	for range 2 {
		r.awaitRequest()
		r.wantCommitOf(offsets...)
		r.reply(commitReply(accepted...))
	}
}

func TestCommitIsRepeatedIfOnlyMetadataMayBeOverwritten(t *testing.T) {
	tests := map[string]struct{ unanswered, stored string }{
		"removed": {unanswered: "old", stored: ""},
		"changed": {unanswered: "old", stored: "new"},
		"added":   {unanswered: "", stored: "new"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, longSession)
			r.step(Commit{ID: 1, Offsets: withMetadata(5, test.unanswered)})
			r.step(Disconnected{Lane: Offsets})

			r.step(Commit{ID: 2, Offsets: withMetadata(5, test.stored), Rewind: true})

			r.wantCommitTwice(withMetadata(5, test.stored)...)
		})
	}
}

func TestUnansweredCommitsAreTrackedPerPartition(t *testing.T) {
	r := newStableRig(t, longSession)
	r.commit(1, 0, 5)
	r.step(Disconnected{Lane: Offsets})
	r.step(Commit{ID: 2, Offsets: []wire.Offset{offsetAt(0, 6), offsetAt(1, 9)}})
	r.awaitRequest()
	r.step(Disconnected{Lane: Offsets})

	r.step(Commit{ID: 3, Offsets: []wire.Offset{offsetAt(1, 3)}, Rewind: true})

	r.wantCommitTwice(offsetAt(0, 6), offsetAt(1, 3))
}

func TestNewGenerationRepeatsCommitAtOnce(t *testing.T) {
	r := newStableRig(t, Config{RetryMin: 20 * time.Second, RetryMax: 20 * time.Second})
	r.commit(1, 0, 5)
	r.step(Disconnected{Lane: Offsets})
	r.commit(2, 0, 7)
	r.awaitCommit()
	r.reply(commitReply(wire.None))

	r.rejoin()
	r.completeRound(2, 0, 1)

	r.wantCommitIn(2)
}

// The broker rejects the late commits of a member that it has removed.
func TestRemovedMemberTracksNoUnansweredCommit(t *testing.T) {
	r := newStableRig(t, Config{})
	r.commit(1, 0, 5)
	r.wake()
	r.heartbeat(wire.UnknownMemberID)

	r.step(Disconnected{Lane: Offsets})

	if got := r.m.commits.doubtful; len(got) > 0 {
		t.Errorf("unanswered commits = %v, want none", got)
	}
}
