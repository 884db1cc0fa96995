package membership

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestNewMemberLooksForItsGroupsCoordinator(t *testing.T) {
	r := newRig(t, Config{})

	if got, want := wantRequest[wire.FindCoordinator](r), (wire.FindCoordinator{Group: "g"}); got != want {
		t.Errorf("FindCoordinator = %+v, want %+v", got, want)
	}
}

func TestDeniedFindCoordinatorEndsMember(t *testing.T) {
	r := newRig(t, Config{})

	r.reply(wire.FindCoordinatorReply{Code: wire.GroupAuthorizationFailed})

	r.wantEnd(wire.GroupAuthorizationFailed)
}

func TestJoinIsRepeatedAtOnceWithRequiredMemberID(t *testing.T) {
	r := newJoiningRig(t, Config{})

	r.reply(wire.JoinReply{Code: wire.MemberIDRequired, MemberID: "named"})

	r.wantState(Joining)
	if got, want := wantRequest[wire.Join](r).MemberID, "named"; got != want {
		t.Errorf("JoinGroup.MemberID = %q, want %q", got, want)
	}
}

func TestRetriableJoinErrorStartsBackoff(t *testing.T) {
	tests := map[wire.Code]struct{ want State }{
		wire.RebalanceInProgress: {want: Joining},
		wire.IllegalGeneration:   {want: Joining},
		wire.UnknownMemberID:     {want: Joining},
		wire.CoordinatorLoading:  {want: Joining},
		wire.NotCoordinator:      {want: Discovering},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoiningRig(t, Config{})

			r.reply(wire.JoinReply{Code: code, MemberID: "named"})

			r.wantState(test.want)
			r.wantNoRequest()
			r.awaitRequest()
			// The first backoff is 100 ms, less a jitter of at most 20%. A
			// second one would take at least 160 ms.
			if r.now < 80*time.Millisecond || r.now > 150*time.Millisecond {
				t.Errorf("backoff = %v, want 80ms to 150ms", r.now)
			}
		})
	}
}

func TestFatalJoinErrorEndsMember(t *testing.T) {
	for _, code := range []wire.Code{wire.InconsistentGroupProtocol, wire.GroupMaxSizeReached} {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoiningRig(t, Config{})

			r.reply(wire.JoinReply{Code: code, MemberID: "named"})

			r.wantState(Ended)
			r.wantNoRequest()
			r.wantEnd(code)
		})
	}
}

func TestSyncErrorLosesPartitionsOnlyIfMemberWasRemoved(t *testing.T) {
	tests := map[wire.Code]struct {
		wantState      State
		wantLost       bool
		wantJoinAtOnce bool
	}{
		wire.RebalanceInProgress: {wantState: Joining, wantJoinAtOnce: true},
		wire.IllegalGeneration:   {wantState: Joining},
		wire.CoordinatorLoading:  {wantState: Joining},
		wire.NotCoordinator:      {wantState: Rediscovering},
		wire.UnknownMemberID:     {wantState: Joining, wantLost: true},
		wire.FencedInstanceID:    {wantState: Leaving, wantLost: true},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newStableRig(t, Config{})
			r.rejoin()
			r.reply(asFollower(2))

			r.reply(wire.SyncReply{Code: code})

			r.wantState(test.wantState)
			r.wantLostIf(test.wantLost)
			wantRequestIf[wire.Join](r, test.wantJoinAtOnce)
		})
	}
}

func TestHeartbeatErrorLosesPartitionsOnlyIfMemberWasRemoved(t *testing.T) {
	tests := map[wire.Code]struct {
		wantState State
		wantLost  bool
	}{
		wire.None:                    {wantState: Stable},
		wire.CoordinatorLoading:      {wantState: Stable},
		wire.RebalanceInProgress:     {wantState: Joining},
		wire.NotCoordinator:          {wantState: Rediscovering},
		wire.CoordinatorNotAvailable: {wantState: Rediscovering},
		wire.Code(99):                {wantState: Rediscovering}, // a code without a handler
		wire.IllegalGeneration:       {wantState: Joining, wantLost: true},
		wire.UnknownMemberID:         {wantState: Joining, wantLost: true},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newStableRig(t, Config{})

			r.heartbeat(code)

			r.wantState(test.wantState)
			r.wantLostIf(test.wantLost)
			if test.wantLost {
				r.wantPartitions("Step().Stop", r.out.Stop, "t[0-1]")
			}
		})
	}
}

func TestFatalHeartbeatErrorEndsMemberAfterLostCallback(t *testing.T) {
	for _, code := range []wire.Code{wire.FencedInstanceID, wire.GroupAuthorizationFailed, wire.UnsupportedVersion} {
		t.Run(code.String(), func(t *testing.T) {
			r := newStableRig(t, Config{})

			r.heartbeat(code)

			r.wantState(Leaving)
			r.wantPartitions("Step().Stop", r.out.Stop, "t[0-1]")
			r.wantCallback(Lost, "t[0-1]")
			r.finishCallback()
			r.wantEnd(code)
		})
	}
}

func TestCommitErrorIsReportedOrRetriedOrLosesPartitions(t *testing.T) {
	tests := map[string]struct {
		code       wire.Code
		joining    bool
		wantAnswer bool
		wantLost   bool
	}{
		"success":                  {code: wire.None, wantAnswer: true},
		"success in a join":        {code: wire.None, joining: true, wantAnswer: true},
		"denied":                   {code: wire.TopicAuthorizationFailed, wantAnswer: true},
		"denied in a join":         {code: wire.TopicAuthorizationFailed, joining: true, wantAnswer: true},
		"rebalance":                {code: wire.RebalanceInProgress},
		"rebalance in a join":      {code: wire.RebalanceInProgress, joining: true},
		"loading":                  {code: wire.CoordinatorLoading},
		"loading in a join":        {code: wire.CoordinatorLoading, joining: true},
		"old generation":           {code: wire.IllegalGeneration, wantAnswer: true, wantLost: true},
		"old generation in a join": {code: wire.IllegalGeneration, joining: true},
		"unknown member":           {code: wire.UnknownMemberID, wantAnswer: true, wantLost: true},
		"unknown member in a join": {code: wire.UnknownMemberID, joining: true, wantAnswer: true, wantLost: true},
		"fenced":                   {code: wire.FencedInstanceID, wantAnswer: true, wantLost: true},
		"fenced in a join":         {code: wire.FencedInstanceID, joining: true, wantAnswer: true, wantLost: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})
			if test.joining {
				r.rejoin()
			}
			r.commit(5, 0, 1)

			r.reply(commitReply(test.code))

			r.wantLostIf(test.wantLost)
			if test.wantLost {
				r.wantLossCode(test.code)
			}
			if answered := len(r.out.Answers) > 0; answered != test.wantAnswer {
				t.Errorf("Step().Answers = %v, want an answer: %t", r.out.Answers, test.wantAnswer)
			}
		})
	}
}

// newLeaveGroupRig returns a member whose LeaveGroup request is in flight.
func newLeaveGroupRig(t *testing.T) *rig {
	t.Helper()
	r := newStableRig(t, Config{})
	r.step(Leave{Reason: "test", Prompt: true})
	r.finishCallback()
	return r
}

func TestLeaveGroupEndsMemberThatIsOutOfGroup(t *testing.T) {
	for _, code := range []wire.Code{wire.None, wire.UnknownMemberID} {
		t.Run(code.String(), func(t *testing.T) {
			r := newLeaveGroupRig(t)

			r.reply(wire.LeaveReply{Code: code})

			r.wantEnd(nil)
		})
	}
}

func TestRetriableLeaveGroupErrorStartsBackoff(t *testing.T) {
	tests := map[wire.Code]struct{ wantNext wire.Request }{
		wire.NotCoordinator:     {wantNext: wire.FindCoordinator{Group: "g"}},
		wire.CoordinatorLoading: {wantNext: wire.Leave{Group: "g", MemberID: "me", Reason: "test"}},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newLeaveGroupRig(t)

			r.reply(wire.LeaveReply{Code: code})

			r.wantNoEnd()
			r.wantNoRequest()
			r.awaitRequest()
			if got := wantRequest[wire.Request](r); got != test.wantNext {
				t.Errorf("next request = %s, want %s", wire.Describe(got), wire.Describe(test.wantNext))
			}
		})
	}
}

// A group that does not exist has no members. A first join cannot get that
// response from a consumer group, so the member reports it.
func TestMemberOfMissingGroupJoinsWithoutID(t *testing.T) {
	tests := map[string]struct{ refuse func(*rig) }{
		"heartbeat": {refuse: func(r *rig) { r.heartbeat(wire.GroupIDNotFound) }},
		"sync": {refuse: func(r *rig) {
			r.rejoin()
			r.reply(asFollower(2))
			r.reply(wire.SyncReply{Code: wire.GroupIDNotFound})
		}},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{})

			test.refuse(r)

			r.wantPartitions("Owned()", r.m.Owned(), "nothing")
			r.wantLossCode(wire.UnknownMemberID)
			r.finishCallback()
			r.awaitRequest()
			if got := wantRequest[wire.Join](r).MemberID; got != "" {
				t.Fatalf("JoinGroup.MemberID = %q, want none", got)
			}

			r.reply(wire.JoinReply{Code: wire.GroupIDNotFound})

			if r.out.Unexpected != wire.GroupIDNotFound {
				t.Errorf("Step().Unexpected = %v, want %v", r.out.Unexpected, wire.GroupIDNotFound)
			}
		})
	}
}
