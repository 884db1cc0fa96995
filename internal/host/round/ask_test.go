package round

import (
	"context"
	"errors"
	"testing"

	"github.com/assignkit/assignkit/internal/group/handover"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

// unconstrained allows any owner, unless it fails to state its constraints.
type unconstrained struct {
	strategy.Assignor
	err error
}

func (u unconstrained) Constraints(context.Context, *strategy.Table) (strategy.Constraints, error) {
	return strategy.Constraints{}, u.err
}

// Unit states that there are no units, so that they are known in any case.
func (unconstrained) Unit(*strategy.Group, *strategy.Topic, int32) string { return "" }

// The assignor gives c a partition that only b has prepared.
func TestUnknownConstraintsAllowNoTemporaryOwner(t *testing.T) {
	for want, err := range map[string]error{"b": nil, "c": errors.New("broken")} {
		topics := []string{"t"}
		j := &protocol.Join{
			Members: []strategy.Member{{ID: "b", Topics: topics}, {ID: "c", Topics: topics}},
			Preparations: []protocol.Preparation{
				{Known: true, Enabled: true, Done: list(0)}, {Known: true, Enabled: true},
			},
			Topics: topics, Follows: []bool{true, true},
		}
		d := &Decision{Group: j.Group("g", 1, "b", []strategy.Topic{{Name: "t", Partitions: 1}})}
		d.Assignment.Members = map[string][]strategy.TopicPartitions{"c": list(0)}
		r := Round{Assignor: unconstrained{&scripted{}, err}, Join: j, HandOver: &handover.Timing{}, NoTimeouts: true}
		sent, _ := r.Arrange(t.Context(), d)
		if sent.Count(want) != 1 {
			t.Errorf("with the error %v, assignment = %v, want the partition on %s", err, sent.Members, want)
		}
	}
}
