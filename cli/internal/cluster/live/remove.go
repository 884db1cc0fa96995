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

// removeReason appears in the coordinator's log.
const removeReason = "removed by an operator with assignctl group remove-member"

// A Removal says whether one member was removed.
type Removal struct {
	Member Member
	Err    error // nil on success
}

// ErrGone means that the member had already left the group.
var ErrGone = errors.New("the member has left the group or has a new id")

// Remove removes members from a classic group in one request, so that the group
// rebalances once. A live member rejoins after its next heartbeat. Static
// members are removed by instance id, and others by member id.
//
// Remove returns an error only if the whole request fails. Cancelling ctx makes
// the client unusable, as in [Read].
func Remove(ctx context.Context, client *connect.Client, group string, members []Member) ([]Removal, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	requests := &session{ctx: ctx, client: client}
	needs := connect.Access{Operation: "Read", Resource: connect.Group, Name: group}
	if err := requests.findCoordinator(group); err != nil {
		return nil, requests.explain(err, needs)
	}

	// Version 5 adds a reason for the coordinator's log (KIP-800).
	req := &sarama.LeaveGroupRequest{Version: 4, GroupId: group}
	if requests.version().IsAtLeast(sarama.V3_2_0_0) {
		req.Version = 5
	}
	for i := range members {
		identity := sarama.MemberIdentity{}
		if id := members[i].InstanceID; id != "" {
			identity.GroupInstanceId = &id // omit the member id, which changes when the process restarts
		} else {
			identity.MemberId = members[i].ID
		}
		if req.Version == 5 {
			identity.Reason = new(removeReason)
		}
		req.Members = append(req.Members, identity)
	}

	coordinator := requests.broker(requests.coordinator.ID)
	resp, err := requests.ask(coordinator, func(b *sarama.Broker) (*sarama.LeaveGroupResponse, error) {
		return b.LeaveGroup(req)
	})
	if err == nil && resp.Err != sarama.ErrNoError {
		err = resp.Err
	}
	if err != nil {
		return nil, requests.explain(err, needs)
	}
	return removals(members, resp)
}

// removals pairs members with their results, which are in request order.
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
