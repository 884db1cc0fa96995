package serve

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/group/adapter"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/strategy"
)

type partitionSet = map[strategy.TopicPartition]bool

// assignWithEager lets a cooperative strategy serve eager members too. A Java
// consumer is eager if any of its assignors is. It joins without claims, so the
// strategy sees its last assignment instead. It would not rejoin for what is
// withheld from that, so those rounds are played here.
func (s *server) assignWithEager(
	ctx context.Context, join *protocol.Join, round adapter.Round, sent []strategy.Member,
) (*adapter.Result, error) {
	var eager []*strategy.Member
	if s.host.Cooperative() {
		eager = restoreClaims(join, sent)
	}
	for {
		result, err := s.host.Assign(ctx, join, round)
		if err != nil || len(eager) == 0 {
			return result, err
		}
		withheld := partitionSet{}
		for _, u := range result.Assignment.Unassigned {
			p := strategy.TopicPartition{Topic: u.Topic, Partition: u.Partition}
			withheld[p] = u.Reason == strategy.ReasonWithheld
		}
		if !dropClaims(eager, withheld) {
			return result, nil
		}
	}
}

// restoreClaims gives members without claims their last assignment, except what
// others hold, and returns them. Sent has the same order as join.Members.
func restoreClaims(join *protocol.Join, sent []strategy.Member) (eager []*strategy.Member) {
	for i := range sent {
		if len(sent[i].Owned) > 0 {
			continue
		}
		if u, _, err := protocol.DecodeUserData(sent[i].UserData); err == nil && u.Previous != nil {
			m := &join.Members[i]
			m.Owned, m.Generation, m.Expecting = u.Previous.Partitions, u.Previous.Generation, nil
			eager = append(eager, m)
		}
	}
	if len(eager) == 0 {
		return nil
	}
	held := partitionSet{}
	for _, m := range sent {
		for _, tp := range m.Owned {
			for _, p := range tp.Partitions {
				held[strategy.TopicPartition{Topic: tp.Topic, Partition: p}] = true
			}
		}
	}
	dropClaims(eager, held)
	return eager
}

func dropClaims(members []*strategy.Member, drop partitionSet) (dropped bool) {
	for _, m := range members {
		kept := map[string][]int32{}
		for _, tp := range m.Owned {
			kept[tp.Topic] = slices.DeleteFunc(slices.Clone(tp.Partitions), func(p int32) bool {
				return drop[strategy.TopicPartition{Topic: tp.Topic, Partition: p}]
			})
			dropped = dropped || len(kept[tp.Topic]) < len(tp.Partitions)
		}
		m.Owned = adapter.List(kept)
	}
	return dropped
}
