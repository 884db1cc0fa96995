package membership

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/group/wire"
)

// Processing and heartbeats continue while the member collects changes.
func TestChangesWithinGatherShareOneJoin(t *testing.T) {
	r := newStableRig(t, Config{Gather: time.Second, Heartbeat: 300 * time.Millisecond})
	start := r.now
	labels := map[string]string{"zone": "a"}
	changes := []Input{Capacity{To: 3}, Labels{To: labels}, Subscribe{Topics: []string{"v", "t", "v"}}}

	r.step(Subscribe{Topics: []string{"u"}})
	r.step(Metadata{Topics: []TopicCount{{Topic: "t", Partitions: 2}, {Topic: "u", Partitions: 1}}})
	for i, change := range changes {
		for r.now < start+time.Duration(i+1)*250*time.Millisecond {
			r.wakeAndAcceptHeartbeat()
		}
		r.step(change)
		r.wantRefused(nil)
		r.wantNoCallback()
		r.wantPartitions("Step().Stop", r.out.Stop, "nothing")
	}
	for !sends[wire.Join](r) {
		r.wakeAndAcceptHeartbeat()
	}

	r.wantElapsed(start, time.Second)
	r.wantJoinWithTopics("t", "v")
	r.wantJoinClaiming("t[0-1]")
	if got, want := wantRequest[wire.Join](r).MemberID, "me"; got != want {
		t.Errorf("JoinGroup.MemberID = %q, want %q", got, want)
	}
	if data := r.sentUserData(); data.Capacity != 3 || !maps.Equal(data.Labels, labels) {
		t.Errorf("UserData = %+v, want capacity 3 and labels %v", data, labels)
	}
	r.completeRound(2, 0, 1)
	r.wantStableFor(10 * time.Second)
}

func TestRejoinSendsGatheredChangesAtOnce(t *testing.T) {
	r := newStableRig(t, Config{Gather: time.Second})
	r.step(Subscribe{Topics: []string{"t", "u"}})

	r.rejoin()

	r.wantJoinWithTopics("t", "u")
	r.completeRound(2, 0, 1)
	r.wantStableFor(2 * time.Second)
}

func TestSubscriptionIsSortedWithoutDuplicates(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Subscribe{Topics: []string{"u", "t", "b", "t"}})

	r.wantJoinWithTopics("b", "t", "u")
}

func TestDuplicateTopicStartsNoRebalance(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Subscribe{Topics: []string{"t", "t"}})

	r.wantNoRequest()
}

func TestMetadataOfOtherTopicsStartsNoRebalance(t *testing.T) {
	r := newStableRig(t, Config{})

	r.step(Metadata{Topics: []TopicCount{{Topic: "x", Partitions: 1}, {Topic: "a", Partitions: 2}}})

	r.wantNoRequest()
}

func TestMetadataInputIsNotModified(t *testing.T) {
	r := newStableRig(t, Config{})
	topics := []TopicCount{{Topic: "x", Partitions: 1}, {Topic: "a", Partitions: 2}}
	want := slices.Clone(topics)

	r.step(Metadata{Topics: topics})

	if !slices.Equal(topics, want) {
		t.Errorf("Metadata.Topics after Step() = %v, want %v", topics, want)
	}
}

// newReplacedTopicRig returns a member that subscribes to t and u. It has just
// learned that t was deleted, and that u was created with as many partitions.
func newReplacedTopicRig(t *testing.T) *rig {
	t.Helper()
	r := newRig(t, Config{})
	r.stepKeepingOutput(Subscribe{Topics: []string{"t", "u"}})
	r.stepKeepingOutput(sizeOfT(2))
	r.becomeStable()

	r.step(Metadata{Topics: []TopicCount{{Topic: "u", Partitions: 2}}})
	return r
}

func TestTopicReplacedByOneOfEqualSizeStartsRebalance(t *testing.T) {
	r := newReplacedTopicRig(t)

	r.wantState(Joining)
}

func TestTopicKnownOnlyToAssignorStartsNoRebalance(t *testing.T) {
	r := newReplacedTopicRig(t)
	r.reply(asLeader(2))

	r.step(Computed{Generation: 2, Topics: []TopicCount{{Topic: "others", Partitions: 2}}})
	r.sync(0, 1)

	r.wantState(Stable)
}

func TestJoinOfOthersRebalanceWaitsForMetadataRefresh(t *testing.T) {
	const wait = 250 * time.Millisecond
	tests := map[string]struct {
		endWait    func(*rig)
		wantTopics []string
	}{
		"refreshed in time": {
			endWait: func(r *rig) {
				known := []TopicCount{{Topic: "t", Partitions: 2}, {Topic: "u", Partitions: 1}}
				r.step(Subscribe{Topics: []string{"t", "u"}, Known: known})
				r.wantNoRequest()
				r.step(PatternRefreshed{})
			},
			wantTopics: []string{"t", "u"},
		},
		"too slow": {
			endWait:    func(r *rig) { r.advance(wait) },
			wantTopics: []string{"t"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newStableRig(t, Config{RefreshWait: wait})

			r.heartbeat(wire.RebalanceInProgress)

			r.wantNoRequest()
			r.wantWakeAt(r.now + wait)
			if !r.out.RefreshPattern {
				t.Fatal("Step().RefreshPattern = false, want true")
			}

			test.endWait(r)

			r.wantJoinWithTopics(test.wantTopics...)
			if r.out.RefreshPattern {
				t.Fatal("Step().RefreshPattern = true, want false")
			}

			r.completeRound(2, 0, 1)
			r.step(PatternRefreshed{})

			r.wantState(Stable)
			if r.m.rejoinReason != (Reason{}) {
				t.Errorf("reason to rejoin = %+v, want none", r.m.rejoinReason)
			}
		})
	}
}

func TestNewMemberReportsFirstJoinAsReason(t *testing.T) {
	r := newRig(t, Config{})

	want := Reason{Cause: rejoin.FirstJoin, Text: "joining for the first time"}
	if got := r.m.Status().Reason; got != want {
		t.Errorf("Status().Reason = %+v, want %+v", got, want)
	}
}

func TestStatusReportsReasonForRejoining(t *testing.T) {
	unknownMember := Reason{Cause: rejoin.UnknownMember, Text: "heartbeat refused: the group does not know the member"}
	tests := map[string]struct {
		event func(*rig)
		want  Reason
	}{
		"none": {
			event: func(*rig) {},
		},
		"Rejoin": {
			event: func(r *rig) { r.step(Rejoin{}) },
			want:  Reason{Cause: rejoin.Asked},
		},
		"Rejoin with a cause": {
			event: func(r *rig) { r.step(Rejoin{Reason: "lag", Cause: rejoin.SignalsChanged}) },
			want:  Reason{Cause: rejoin.SignalsChanged, Text: "lag"},
		},
		"group rebalances": {
			event: func(r *rig) { r.heartbeat(wire.RebalanceInProgress) },
			want:  Reason{Cause: rejoin.GroupRebalances, Text: "the group is rebalancing"},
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
			want:  Reason{Cause: rejoin.SessionExpired, Text: "session expired"},
		},
		"subscription changed": {
			event: func(r *rig) { r.step(Subscribe{Topics: []string{"t", "u"}}) },
			want:  Reason{Cause: rejoin.Subscribed, Text: "the subscription changed"},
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
			if got.Cause != "" && !slices.Contains(rejoin.Causes, got.Cause) {
				t.Errorf("Status().Reason.Cause = %q, want one of Causes", got.Cause)
			}
		})
	}
}
