package membership_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

func TestConsumerRefreshesMetadataOnlyForUnknownPartitions(t *testing.T) {
	tests := map[string]struct {
		granted       []int32
		wantRefreshes int
	}{
		"fewer partitions":  {granted: []int32{0}},
		"known partition":   {granted: []int32{0, 1, 2}},
		"unknown partition": {granted: []int32{0, 1, 4}, wantRefreshes: 1},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{})

			r.grant(test.granted...)

			r.wantCount("metadata refreshes", r.refreshes, test.wantRefreshes)
		})
	}
}

func TestConsumerRefreshesMetadataBeforeItGivesUpWholeTopic(t *testing.T) {
	tests := map[string]struct {
		result    membership.Input // of the refresh
		wantKind  membership.Kind
		wantGone  string
		wantAfter time.Duration
	}{
		"moved":     {result: subscribeToT(idOfT), wantKind: membership.Revoke, wantGone: "nothing"},
		"deleted":   {result: membership.Metadata{}, wantKind: membership.Revoke, wantGone: "t[0-1]"},
		"recreated": {result: subscribeToT([16]byte{2}), wantKind: membership.Lost, wantGone: "t[0-1]"},
		"no metadata": {
			result: membership.Tick{}, wantKind: membership.Revoke, wantGone: "nothing", wantAfter: time.Second,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{RefreshWait: time.Second})
			r.grant(0) // a part of the topic needs no refresh
			r.grant(0, 1)
			r.grant()
			r.wantOwned("t[0-1]")
			r.heartbeatsAt = nil
			wantAt := r.now + test.wantAfter

			r.step(test.result)
			r.run(2 * time.Second)

			r.wantCount("metadata refreshes", r.refreshes, 1)
			if r.calledAt[test.wantKind] != wantAt {
				t.Errorf("callbacks = %v, want %v at %v", r.calledAt, test.wantKind, wantAt)
			}
			if r.gone != test.wantGone {
				t.Errorf("Callback.Gone = %s, want %s", r.gone, test.wantGone)
			}
			if want := []time.Duration{wantAt}; !slices.Equal(r.heartbeatsAt, want) {
				t.Errorf("times of heartbeats = %v, want %v", r.heartbeatsAt, want)
			}
		})
	}
}

func TestConsumerReportsProblemWhileGrantedTopicStaysUnknown(t *testing.T) {
	const encodedIDOfT = "AQAAAAAAAAAAAAAAAAAAAA"
	r := newConsumerRig(t, membership.Config{})
	r.step(membership.Metadata{})

	r.step(membership.Start{})
	r.run(2 * brokerInterval)

	if err := r.m.Status().Problem; err != nil {
		t.Errorf("Status().Problem = %v, want nil while metadata may still come", err)
	}

	r.run(time.Minute)

	if err := r.m.Status().Problem; err == nil || !strings.Contains(err.Error(), encodedIDOfT) {
		t.Errorf("Status().Problem = %v, want an error with %q", err, encodedIDOfT)
	}

	r.grant()

	if err := r.m.Status().Problem; err != nil {
		t.Errorf("Status().Problem = %v, want nil after the revocation", err)
	}
}

func TestConsumerRetriesOrReportsCommitErrors(t *testing.T) {
	tests := map[wire.Code]struct {
		wantAnswer wire.Code
		wantEpochs []int32
		wantEnd    bool
	}{
		wire.StaleMemberEpoch:         {wantAnswer: wire.None, wantEpochs: []int32{1}},
		wire.NotCoordinator:           {wantAnswer: wire.None, wantEpochs: []int32{1}},
		wire.CoordinatorLoading:       {wantAnswer: wire.None},
		wire.TopicAuthorizationFailed: {wantAnswer: wire.TopicAuthorizationFailed},
		wire.UnknownMemberID:          {wantAnswer: wire.UnknownMemberID, wantEpochs: []int32{0}},
		wire.GroupIDNotFound:          {wantAnswer: wire.UnknownMemberID, wantEpochs: []int32{0}},
		wire.GroupAuthorizationFailed: {wantAnswer: wire.UnknownMemberID, wantEnd: true},
	}
	for code, test := range tests {
		t.Run(code.String(), func(t *testing.T) {
			r := newJoinedRig(t, membership.Config{})
			r.commitCodes = []wire.Code{code}

			r.commit(1, 0, 0)
			r.run(time.Second)

			r.wantAnswers(test.wantAnswer)
			r.wantEpochs(test.wantEpochs...)
			if test.wantEnd {
				r.wantEnd(code)
			} else {
				r.wantNoEnd()
			}
		})
	}
}
