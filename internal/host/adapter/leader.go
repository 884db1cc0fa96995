package adapter

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/host/diagnose"
	"github.com/assignkit/assignkit/internal/host/edit"
	"github.com/assignkit/assignkit/strategy"
)

// JoinMember encodes a subscription that the client has already decoded.
func JoinMember(id, instanceID string, s protocol.Subscription) (protocol.JoinMember, error) {
	raw, err := s.AppendBinary(nil)
	if err != nil {
		return protocol.JoinMember{}, fmt.Errorf("the metadata of member %q: %w", id, err)
	}
	return protocol.JoinMember{ID: id, InstanceID: instanceID, Metadata: raw}, nil
}

// Decode reads the members' subscriptions, and logs those that are malformed.
func (h *Host) Decode(members []protocol.JoinMember) *protocol.Join { return h.core.Decode(members) }

// A Round holds the leader's inputs for one rebalance, except for the members.
type Round struct {
	Group      string
	Generation int32 // [strategy.NoGeneration] if unknown
	Leader     string
	Topics     []strategy.Topic
	Watch      *edit.Watch // the caller's own, if the host has no client; may be nil
}

// SetRacks sets the racks of one partition of t, given each broker's rack.
func SetRacks(t *strategy.Topic, partition, leader int32, replicas []int32, racks map[int32]string) {
	if partition < 0 || partition >= t.Partitions {
		return // the partition was added after t's partition count was read
	}

	var list []string
	for _, replica := range replicas {
		if rack := racks[replica]; rack != "" {
			list = append(list, rack)
		}
	}
	slices.Sort(list)
	if len(list) > 0 {
		if t.Racks == nil {
			t.Racks = make([][]string, t.Partitions)
		}
		t.Racks[partition] = slices.Compact(list)
	}

	if rack := racks[leader]; rack != "" {
		if t.LeaderRacks == nil {
			t.LeaderRacks = make([]string, t.Partitions)
		}
		t.LeaderRacks[partition] = rack
	}
}

// A Result holds a valid assignment, with its input, failures and duration.
type Result struct {
	*host.Result

	suspects diagnose.Suspects
	host     *Host
	join     *protocol.Join
}

// Assign computes the group's assignment and logs the outcome. It uses a
// fallback assignment if ctx ends. It fails only if the group is invalid, or if
// the assignor's Name or Protocol method panics.
func (h *Host) Assign(ctx context.Context, join *protocol.Join, round Round) (*Result, error) {
	// The wait for a half-written policy file does not count against the
	// assignor's timeout.
	watch := h.watch.Load()
	watch.AwaitComplete(ctx, cmp.Or(h.opts.Timeout, DefaultTimeout))
	if h.opts.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, h.opts.Timeout)
		defer cancel()
	}

	group := join.Group(round.Group, round.Generation, round.Leader, round.Topics)
	decided, err := h.core.Assign(ctx, host.Request{Join: join, Group: group, Watch: cmp.Or(round.Watch, watch)})
	if err != nil {
		return nil, err
	}

	result := &Result{Result: decided, host: h, join: join}
	h.core.Guard("listing an assignor's inputs", func() error {
		result.suspects = diagnose.SuspectsOf(h.core.Chain)
		return nil
	})
	result.suspects = result.suspects.After(decided.Failures)
	result.log()
	h.followUp(result)
	return result, nil
}

// Encode returns each member's assignment for the SyncGroup request. If the
// assignor's user data for a member is too large, it is logged and left out.
func (r *Result) Encode() ([]protocol.MemberAssignment, error) {
	a := r.Assignment
	a.UserData = make(map[string][]byte, len(a.UserData))
	for id, data := range r.Assignment.UserData {
		_, err := (&protocol.UserData{Assignor: data}).AppendBinary(nil)
		r.host.Skipped("assignor", err)
		if err == nil {
			a.UserData[id] = data
		}
	}

	return r.join.EncodeAssignments(r.Group.Generation, &a, nil)
}

// UserData returns the user data of [Result.Encode] by member id, for a client
// that encodes the partitions itself.
func (r *Result) UserData() (map[string][]byte, error) {
	encoded, err := r.Encode()
	if err != nil {
		return nil, err
	}

	data := make(map[string][]byte, len(encoded))
	for _, m := range encoded {
		a, err := protocol.DecodeAssignment(m.Assignment)
		if err != nil {
			return nil, err
		}
		data[m.ID] = a.UserData
	}
	return data, nil
}
