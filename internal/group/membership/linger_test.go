package membership_test

import (
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/group/membership"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

func TestLingeringMemberCommitsOnlyWhatNobodyElseCan(t *testing.T) {
	r := joinedRig(t, membership.Config{})
	granted := strategy.TopicPartition{Topic: "t", Partition: 1}
	foreign := strategy.TopicPartition{Topic: "t", Partition: 2}
	mark := func(p strategy.TopicPartition) {
		r.step(membership.Commit{ID: 1, Offsets: []wire.Offset{{TopicPartition: p, Offset: -1}}})
	}
	r.step(membership.Leave{Prompt: true, Linger: true})
	r.step(membership.Reserve{Partitions: []strategy.TopicPartition{granted, foreign}})
	mark(foreign)
	mark(granted)

	r.epoch, r.granted = 2, nil
	r.commitCodes = []wire.Code{wire.StaleMemberEpoch}
	r.step(membership.Commit{ID: 2, Offsets: []wire.Offset{{TopicPartition: granted, Offset: 0}}})
	r.run(time.Second) // the commit must not be retried in the new epoch
	if want := []wire.Code{wire.UnknownMemberID, wire.None, wire.UnknownMemberID}; !slices.Equal(r.answers, want) {
		t.Errorf("the commits ended with %v, want %v", r.answers, want)
	}
	if r.ended != nil {
		t.Error("the member has left before EndLinger")
	}
	r.step(membership.EndLinger{})
	r.wantEnd(nil)
}
