package dropin

import (
	"context"
	"testing"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/parttest"
	"github.com/assignkit/assignkit/strategy"
)

func TestOnlyALiveCooperativeSessionFollowsTheGeneration(t *testing.T) {
	for eager, want := range map[bool]int32{true: 1, false: 2} {
		withMember(t, func(r *parttest.Rig, m *testMember) {
			m.Eager = eager
			sessions := &Sessions{member: m.Member, id: Identity{MemberID: "member", Generation: 1}}
			s := sessions.newSessionLocked(r.T.Context(), nil, nil)

			m.Generation = strategy.NoGeneration
			r.Equal(s.GenerationID(), 1)

			m.Generation = 2
			r.Equal(s.ended(), false)
			s.end(sarama.ErrRebalanceInProgress)
			m.Generation = 3

			r.Equal(s.GenerationID(), want)
			r.Equal(s.MemberID(), "member")
			r.Equal(s.ended(), true)
			r.Is(context.Cause(s.Context()), sarama.ErrRebalanceInProgress)
		})
	}
}
