package serve

import (
	"context"
	"slices"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host/adapter"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// assignForLeader assigns a classic group as assignkit's consumer would.
func (s *server) assignForLeader(ctx context.Context, request *pipe.Request) ([]pipe.Assignment, error) {
	// The host takes members as JoinGroup carries them, so encode their
	// subscriptions again.
	sent := groupOf(request)
	members := make([]protocol.JoinMember, len(sent.Members))
	for i, m := range sent.Members {
		var err error
		members[i], err = adapter.JoinMember(m.ID, m.InstanceID, protocol.Subscription{
			Version: protocol.Newest, Topics: m.Topics, UserData: m.UserData,
			Owned: m.Owned, Generation: m.Generation, Rack: m.Rack,
		})
		if err != nil {
			return nil, err
		}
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

	round := adapter.Round{Group: request.Group, Generation: strategy.NoGeneration, Topics: sent.Topics}
	if s.host.Name() == protocol.StickyName {
		// Members send this generation back with their owned partitions, so it
		// must increase. The Java client does not pass the real generation to
		// assignors.
		for _, m := range join.Members {
			round.Generation = max(round.Generation, m.Generation+1, 1)
		}
	}

	// Spend at most a quarter of the timeout waiting for a policy file that may
	// be half-written.
	led := s.leading(request)
	led.watch.AwaitComplete(ctx, request.Timeout/4)
	round.Watch = led.watch
	result, err := s.host.Assign(ctx, join, round)
	if err != nil {
		return nil, err
	}

	// The watch marks a rebalance as due if a new policy would move partitions.
	led.watch.Assigned(result.Lead(func() { led.due.Store(true) }))

	if len(result.Failures) > 0 {
		s.degraded = true
	}
	if warning := result.Warning(); warning != "" {
		s.warn("%s", warning)
	}

	userData, err := result.UserData()
	list := assignments(request, &result.Assignment, userData)
	if s.host.Cooperative() {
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
