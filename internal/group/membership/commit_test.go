package membership

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

// A commit that is still pending after its Revoke callback gets a result when
// the membership ends.
func TestCommitOutlivesRevoke(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.commit(1, 1, 5)
	r.step(Rejoin{Reason: "test"})
	r.again(2, 0)
	r.step(CallbackDone{ID: r.out.Callback.ID})
	if len(r.out.Answers) > 0 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.now = r.out.Wake
	r.beat()
	r.reply(wire.HeartbeatReply{Code: wire.UnknownMemberID})
	if len(r.out.Answers) != 1 || r.out.Answers[0].Codes[0] != wire.UnknownMemberID {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// A commit response may have different codes per partition, or too few codes.
func TestCommitsAnsweredApart(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.commit(1, 0, 1)
	first := r.out.Requests[0].ID
	r.commit(2, 0, 2)
	r.commit(3, 1, 2)
	r.step(Replied{ID: first, Body: wire.CommitReply{Codes: []wire.Code{wire.None}}})
	r.reply(wire.CommitReply{Codes: []wire.Code{wire.CoordinatorLoading, wire.None}})
	if len(r.out.Answers) != 1 || r.out.Answers[0].ID != 3 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	for _, codes := range [][]wire.Code{{}, {wire.TopicAuthorizationFailed}} {
		r.beat()
		if c, ok := r.out.Requests[0].Body.(wire.Commit); !ok || len(c.Offsets) != 1 || c.Offsets[0].Offset != 2 {
			t.Fatalf("%q", DescribeOutput(&r.out))
		}
		r.reply(wire.CommitReply{Codes: codes})
		if got := len(r.out.Answers); got != len(codes) {
			t.Errorf("%v gives %d answers", codes, got)
		}
	}
	for _, c := range []struct {
		partition int32
		offset    int64
		sent      bool
	}{
		// Offset 2 was rejected for partition 0, and stored for partition 1.
		{0, 1, false}, {0, 2, true}, {1, 2, false}, {1, 1, false}, {1, 3, true},
		{0, 1, false}, {1, 2, false}, {1, 3, false},
	} {
		r.commit(9, c.partition, c.offset)
		if len(r.out.Requests) > 0 != c.sent || len(r.out.Answers) > 0 == c.sent {
			t.Errorf("%+v: %q", c, DescribeOutput(&r.out))
		}
		if c.sent {
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
		}
	}
}

// The backoff doubles while commits fail, and resets after a success.
func TestCommitRetries(t *testing.T) {
	r := newRig(t, Config{Heartbeat: 20 * time.Second})
	r.stable()
	offset := int64(1)
	for _, least := range []time.Duration{80, 160, 320, 0, 80} {
		if r.out.Requests == nil {
			r.commit(uint64(offset), 0, offset)
		}
		if least == 0 {
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
			offset++
			continue
		}
		failed := r.now
		r.reply(wire.CommitReply{Codes: []wire.Code{wire.CoordinatorLoading}})
		r.beat()
		if wait := r.now - failed; wait < least*time.Millisecond || wait > least*3/2*time.Millisecond {
			t.Errorf("waits %v, want %d ms and up to half as much again", wait, least)
		}
	}
}

// With SingleAttempt, a refused commit is answered at once, and the next one is
// sent without a backoff.
func TestCommitOnce(t *testing.T) {
	for _, code := range []wire.Code{wire.CoordinatorLoading, wire.RequestTimedOut, wire.GroupAuthorizationFailed} {
		r := newRig(t, Config{SingleAttempt: true, OutlastsDenial: true})
		r.stable()
		for id := range uint64(3) {
			r.commit(1+id, 0, 5)
			r.reply(wire.CommitReply{Codes: []wire.Code{code}})
			if len(r.out.Answers) != 1 || r.out.Answers[0].Codes[0] != code {
				t.Fatalf("%v: %q", code, DescribeOutput(&r.out))
			}
		}
	}
}

// If a commit without a response may overwrite a newer one, the member commits
// again after the request timeout.
func TestDoubt(t *testing.T) {
	for name, c := range map[string]struct {
		lost    []int64 // offsets of commits whose connection breaks
		stored  int64
		confirm bool
	}{
		"the same is stored":                  {[]int64{5}, 5, false},
		"the same was lost twice":             {[]int64{5, 5}, 5, false},
		"another is stored":                   {[]int64{5}, 7, true},
		"two were lost, and one is stored":    {[]int64{5, 6}, 6, true},
		"three were lost, the first is twice": {[]int64{5, 6, 6}, 6, true},
		"two were lost, and it goes back":     {[]int64{5, 6}, 5, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, Config{Heartbeat: 90 * time.Second, Session: 100 * time.Second})
			r.stable()
			r.commit(1, 0, c.lost[0])
			for i := range c.lost {
				if i > 0 && c.lost[i] != c.lost[i-1] {
					r.commit(2, 0, c.lost[i])
				}
				r.beat()
				r.step(Disconnected{Lane: Offsets})
			}
			r.step(Commit{ID: 3, Offsets: []wire.Offset{{TopicPartition: at(0), Offset: c.stored}}, Rewind: c.stored < c.lost[len(c.lost)-1]})
			r.beat()
			stored := r.now
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
			r.beat()
			commit, ok := r.out.Requests[0].Body.(wire.Commit)
			if ok != c.confirm || ok && (len(commit.Offsets) != 1 || commit.Offsets[0].Offset != c.stored || r.now < stored+29*time.Second) {
				t.Fatalf("at %v behind it sends %s", r.now-stored, wire.Describe(r.out.Requests[0].Body))
			}
			if ok {
				r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
				r.beat()
			}
			if _, ok := r.out.Requests[0].Body.(wire.Heartbeat); !ok {
				t.Errorf("sends %s", wire.Describe(r.out.Requests[0].Body))
			}
		})
	}
}

// A commit without a response is repeated even if only its metadata differs
// from the stored commit.
func TestDoubtOfMetadata(t *testing.T) {
	for _, c := range []struct{ lost, stored string }{{"old", ""}, {"old", "new"}, {"", "new"}} {
		r := newRig(t, Config{Heartbeat: 90 * time.Second, Session: 100 * time.Second})
		r.stable()
		r.step(Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: at(0), Offset: 5, Metadata: c.lost}}})
		r.step(Disconnected{Lane: Offsets})
		stored := []wire.Offset{{TopicPartition: at(0), Offset: 5, Metadata: c.stored}}
		r.step(Commit{ID: 2, Offsets: stored, Rewind: true})
		for range 2 { // the commit is sent once, and again after the request timeout
			r.beat()
			if commit, ok := r.out.Requests[0].Body.(wire.Commit); !ok || !slices.Equal(commit.Offsets, stored) {
				t.Fatalf("%+v: sends %s", c, wire.Describe(r.out.Requests[0].Body))
			}
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
		}
	}
}

// Commits that got no response are tracked per partition.
func TestDoubtOfSeveral(t *testing.T) {
	r := newRig(t, Config{Heartbeat: 90 * time.Second, Session: 100 * time.Second})
	r.stable()
	r.commit(1, 0, 5)
	r.step(Disconnected{Lane: Offsets})
	r.step(Commit{ID: 2, Offsets: []wire.Offset{{TopicPartition: at(0), Offset: 6}, {TopicPartition: at(1), Offset: 9}}})
	r.beat()
	r.step(Disconnected{Lane: Offsets})
	r.step(Commit{ID: 3, Offsets: []wire.Offset{{TopicPartition: at(1), Offset: 3}}, Rewind: true})
	for range 2 { // the commit is sent once, and again after the request timeout
		r.beat()
		c, ok := r.out.Requests[0].Body.(wire.Commit)
		if !ok || len(c.Offsets) != 2 || c.Offsets[0].Offset != 6 || c.Offsets[1].Offset != 3 {
			t.Fatalf("sends %s", wire.Describe(r.out.Requests[0].Body))
		}
		r.reply(wire.CommitReply{Codes: []wire.Code{wire.None, wire.None}})
	}
}

// A leaving member rediscovers the coordinator if its commit connection breaks.
func TestOffsetsBreakWhileLeaving(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Leave{Prompt: true})
	r.commit(1, 0, 5)
	r.step(Disconnected{Lane: Offsets})
	r.beat()
	if _, ok := r.out.Requests[0].Body.(wire.FindCoordinator); !ok || r.m.State() != Leaving {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.reply(wire.FindCoordinatorReply{Node: 2})
	r.beat()
	for r.out.Requests[0].Lane != Offsets {
		r.reply(wire.HeartbeatReply{})
		r.beat()
	}
	r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
	if len(r.out.Answers) != 1 {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// Only the unowned partitions of a commit are rejected. Offset 0 is stored only
// once.
func TestCommitsOfOthersBeside(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.step(Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: at(7), Offset: 3}, {TopicPartition: at(0)}}})
	if len(r.out.Requests) != 1 {
		t.Fatalf("%q", DescribeOutput(&r.out))
	}
	r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
	if len(r.out.Answers) != 1 || !slices.Equal(r.out.Answers[0].Codes, []wire.Code{wire.UnknownMemberID, wire.None}) {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
	r.commit(2, 0, 0)
	if len(r.out.Requests) > 0 || len(r.out.Answers) != 1 {
		t.Errorf("%q", DescribeOutput(&r.out))
	}
}

// A join does not wait for commits of partitions that the member keeps. It does
// not list a revoked partition as owned once that partition's commits have
// finished.
func TestJoinBesideOpenCommit(t *testing.T) {
	for open, waits := range map[int32]bool{0: false, 1: true} {
		r := newRig(t, Config{})
		r.stable()
		r.step(Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: at(0), Offset: 5}, {TopicPartition: at(1), Offset: 5}}})
		codes := []wire.Code{wire.TopicAuthorizationFailed, wire.TopicAuthorizationFailed}
		codes[open] = wire.CoordinatorLoading
		r.reply(wire.CommitReply{Codes: codes})
		r.step(Rejoin{Reason: "test"})
		r.again(2, 0)
		r.step(CallbackDone{ID: r.m.callbacks.running.ID})
		if got := r.m.State() == Revoking; got != waits {
			t.Fatalf("a commit of %d is open: %s", open, r.m.Describe())
		}
		if waits {
			continue
		}
		if s := r.said(); len(s.Owned) != 1 || len(s.Owned[0].Partitions) != 1 {
			t.Errorf("claims %v", s.Owned)
		}
	}
}

// After the member is removed from the group, the broker rejects its late
// commits. The member therefore does not track them.
func TestNoDoubtOfAPreviousInstance(t *testing.T) {
	r := newRig(t, Config{})
	r.stable()
	r.commit(1, 0, 5)
	r.step(Tick{}) // clears the commit request from r.out
	r.beat()
	r.reply(wire.HeartbeatReply{Code: wire.UnknownMemberID})
	r.step(Disconnected{Lane: Offsets})
	if len(r.m.commits.doubtful) > 0 {
		t.Errorf("in doubt: %v", r.m.commits.doubtful)
	}
}

// sentOffsets returns the offsets of the commit request in the last output.
func (r *rig) sentOffsets() []wire.Offset {
	for _, request := range r.out.Requests {
		if c, ok := request.Body.(wire.Commit); ok {
			return c.Offsets
		}
	}
	return nil
}

func offsetOf(n int64, metadata string) []wire.Offset {
	return []wire.Offset{{TopicPartition: at(0), Offset: n, Metadata: metadata}}
}

// While offset 5 is being stored, two more commits are queued.
func TestQueuedCommitsOfOnePartition(t *testing.T) {
	explicit := func(n int64, metadata string) Commit { return Commit{Offsets: offsetOf(n, metadata), Explicit: true} }
	automatic := func(n int64) Commit { return Commit{Offsets: offsetOf(n, "")} }
	renewal := Commit{Offsets: offsetOf(3, "inherited"), Renewals: 1}
	for name, c := range map[string]struct {
		first, second Commit
		want          []wire.Offset
		ignored       int
	}{
		"new metadata":                {explicit(5, "a"), automatic(5), offsetOf(5, "a"), 0},
		"the last metadata":           {explicit(6, "a"), explicit(6, "b"), offsetOf(6, "b"), 0},
		"nothing new":                 {explicit(5, ""), automatic(4), nil, 0},
		"below the stored offset":     {explicit(4, "a"), automatic(5), nil, 1},
		"below a queued offset":       {automatic(7), explicit(6, "a"), offsetOf(7, ""), 1},
		"a renewal, then a commit":    {renewal, automatic(6), offsetOf(6, ""), 0},
		"a commit, then a renewal":    {automatic(6), renewal, offsetOf(6, ""), 0},
		"a renewal, then a lower one": {renewal, explicit(4, ""), offsetOf(5, ""), 1},
	} {
		r := newRig(t, Config{})
		r.stable()
		r.commit(1, 0, 5)
		request := r.out.Requests[0].ID
		c.first.ID, c.second.ID = 2, 3
		r.step(c.first)
		r.step(c.second)
		r.step(Replied{ID: request, Body: wire.CommitReply{Codes: []wire.Code{wire.None}}})
		got, ignored := r.sentOffsets(), len(r.out.Ignored)
		if got != nil {
			r.reply(wire.CommitReply{Codes: []wire.Code{wire.None}})
			ignored += len(r.out.Ignored)
		}
		if !slices.Equal(got, c.want) || ignored != c.ignored || len(r.m.commits.pending) > 0 {
			t.Errorf("%s: sends %v and ignores %d, want %v and %d", name, got, ignored, c.want, c.ignored)
		}
	}
}

func TestRenewalGivesUp(t *testing.T) {
	r := newRig(t, Config{Heartbeat: 90 * time.Second, Session: 100 * time.Second})
	r.stable()
	asked := r.now
	r.step(Commit{ID: 1, Offsets: offsetOf(9, ""), Renewals: 1})
	r.now = r.out.Wake
	r.step(Tick{})
	if r.now-asked != RenewalPatience || len(r.out.Answers) != 1 || r.out.Answers[0].Codes[0] != wire.RequestTimedOut {
		t.Errorf("got %q after %v, want a timeout after %v", DescribeOutput(&r.out), r.now-asked, RenewalPatience)
	}
}
