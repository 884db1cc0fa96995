package live

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
)

// removeReason is what a coordinator is told when members are removed, and logs.
const removeReason = "removed by an operator with assignctl group remove-member"

// A Removal says whether one member was removed.
type Removal struct {
	Member Member
	Err    error // nil if it was
}

// ErrGone means that a member was not in its group any more when it was to be removed.
var ErrGone = errors.New("the member has left the group or has a new id")

// Remove removes members from a group of the classic protocol, all at once, so that it rebalances once. A member that is alive finds out with its
// next heartbeat and joins again. Static ones are removed by their instance id, whoever has it by then, others by their member id.
//
// The error is one that keeps all of them where they are. When ctx ends, so does the use of the client, as for [Read].
func Remove(ctx context.Context, client *connect.Client, group string, members []Member) ([]Removal, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	needs := connect.Access{Operation: "Read", Resource: connect.Group, Name: group}
	if err := s.findCoordinator(group); err != nil {
		return nil, s.explain(err, needs)
	}
	req := &sarama.LeaveGroupRequest{Version: 4, GroupId: group}
	if s.version().IsAtLeast(sarama.V3_2_0_0) {
		req.Version = 5
	}
	for i := range members {
		m := sarama.MemberIdentity{}
		if id := members[i].InstanceID; id != "" {
			m.GroupInstanceId = &id // without the member id: it changes when the process restarts
		} else {
			m.MemberId = members[i].ID
		}
		if req.Version == 5 {
			reason := removeReason
			m.Reason = &reason
		}
		req.Members = append(req.Members, m)
	}
	resp, err := ask(s, s.broker(s.coordinator.ID), func(b *sarama.Broker) (*sarama.LeaveGroupResponse, error) { return b.LeaveGroup(req) })
	if err == nil && resp.Err != sarama.ErrNoError {
		err = resp.Err
	}
	if err != nil {
		return nil, s.explain(err, needs)
	}
	return removals(members, resp)
}

// removals matches what was answered with what was asked. Coordinators answer in the order of the request.
func removals(members []Member, resp *sarama.LeaveGroupResponse) ([]Removal, error) {
	if len(resp.Members) != len(members) {
		return nil, fmt.Errorf("the coordinator's response covers %d of %d members", len(resp.Members), len(members))
	}
	out := make([]Removal, len(members))
	for i := range members {
		out[i].Member = members[i]
		switch code := resp.Members[i].Err; code {
		case sarama.ErrNoError:
		case sarama.ErrUnknownMemberId, sarama.ErrFencedInstancedId:
			out[i].Err = ErrGone
		default:
			out[i].Err = code
		}
	}
	slices.SortStableFunc(out, func(a, b Removal) int { return cmp.Compare(a.Member.ID, b.Member.ID) })
	return out, nil
}
