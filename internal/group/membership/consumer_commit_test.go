package membership_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
)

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
