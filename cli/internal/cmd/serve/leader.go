package serve

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/group/rejoin"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// assignForLeader assigns a classic group as assignkit's consumer would.
func (s *server) assignForLeader(ctx context.Context, request *pipe.Request) ([]pipe.Assignment, error) {
	sent := groupOf(request)
	members := make([]protocol.JoinMember, len(sent.Members))
	for i, m := range sent.Members {
		members[i] = protocol.JoinMember{ID: m.ID, InstanceID: m.InstanceID, Decoded: &protocol.Subscription{
			Topics: m.Topics, UserData: m.UserData, Owned: m.Owned, Generation: m.Generation, Rack: m.Rack,
		}}
	}
	join := s.host.Decode(members)
	s.table.ApplyAll(join.Members)

	// Only a group leader warns about unused member table entries. On a broker,
	// one table serves all groups, so unused entries are normal.
	if warning := s.table.Unmatched(join.Members); warning != s.unmatched {
		s.unmatched = warning
		if warning != "" {
			s.log.Warn("member table has unused entries", "group", request.Group, "entries", warning)
		}
	}

	// The Java client does not pass the generation to assignors.
	group := join.Group(request.Group, join.NextGeneration(strategy.NoGeneration), "", sent.Topics)

	// Spend at most a quarter of the timeout waiting for a policy file that may
	// be half-written.
	led := s.leading(request)
	led.watch.AwaitComplete(ctx, request.Timeout/4)
	result, err := s.host.Lead(ctx, host.Request{Join: join, Group: group, Watch: led.watch})
	if err != nil {
		return nil, err
	}

	// The watch marks a rebalance as due if a new policy would move partitions.
	lead := result.Lead(func(rejoin.Cause, string) { led.due.Store(true) })
	lead.Recovered = nil // the jar retries a failed assignor itself
	led.watch.Assigned(lead)

	if len(result.Failures) > 0 {
		s.degraded = true
	}
	s.addWarning(s.host.Warning(result))

	userData, err := s.host.EncodeUserData(result)
	list := assignments(request, &result.Assignment, userData)
	if s.host.Cooperative {
		// The Java client rejects an assignment that moves a partition while
		// another member still claims it.
		n := withholdClaimed(request, list)
		if n > 0 {
			s.warn("withheld %s for one round because of stale claims", words.Count(n, "partition"))
		}
	}
	return list, err
}

// withholdClaimed removes each partition that a member would gain while another
// member still reports it as owned. It returns the number removed. Strategies
// ignore ownership from old generations, but the Java client rejects such an
// assignment. The old owner revokes the partition and rejoins, which starts the
// next round.
func withholdClaimed(q *pipe.Request, list []pipe.Assignment) (withheld int) {
	claimants := map[[2]int32][]int{}
	for i, m := range q.Members {
		for _, owned := range m.Owned {
			for _, p := range owned.Numbers {
				key := [2]int32{owned.Topic, p}
				claimants[key] = append(claimants[key], i)
			}
		}
	}
	for i := range list {
		for k, assigned := range list[i].Partitions {
			kept := slices.DeleteFunc(slices.Clone(assigned.Numbers), func(p int32) bool {
				members := claimants[[2]int32{assigned.Topic, p}]
				return len(members) > 0 && !slices.Contains(members, i)
			})
			withheld += len(assigned.Numbers) - len(kept)
			list[i].Partitions[k].Numbers = kept
		}
	}
	return withheld
}
