package serve

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// settingsOf validates a member's settings, and returns them as user data.
func settingsOf(q *pipe.MemberRequest) (*protocol.UserData, error) {
	if q.Capacity < 1 || q.Capacity > strategy.MaxCapacity {
		return nil, fmt.Errorf("assignkit.capacity %d: must be from 1 to %d", q.Capacity, strategy.MaxCapacity)
	}
	conversion, known := protocol.Conversions[q.Conversion]
	if !known {
		return nil, fmt.Errorf("assignkit.conversion %q: must be auto, allow or refuse", q.Conversion)
	}

	u := &protocol.UserData{Labels: map[string]string{}, Conversion: conversion}
	if q.Capacity > 1 { // omit the default capacity, as assignkit's consumer does
		u.Capacity = q.Capacity
	}
	for _, label := range q.Labels {
		key, value, ok := strings.Cut(label, "=")
		key, value = strings.TrimSpace(key), strings.TrimSpace(value) // a properties file may have spaces around "="
		if !ok || key == "" {
			return nil, fmt.Errorf("assignkit.labels %s: must be KEY=VALUE", label)
		}
		u.Labels[key] = value
	}
	return u, nil
}

func (s *server) respondToMember(ctx context.Context, body []byte) (response pipe.MemberResponse, err error) {
	q, err := pipe.DecodeMemberRequest(body)
	if err != nil {
		return response, err
	}
	if q.Kind == pipe.Poll {
		response.Changed = s.poll(ctx, q.Group)
		return response, nil
	}
	self, err := settingsOf(q)
	if err != nil {
		return response, err
	}
	slices.Sort(q.Topics)
	if q.Kind == pipe.Assigned {
		// Wait for the hook, because the jar restarts a process that hangs.
		<-s.host.Notify(strategy.Received{
			Group: q.Group, Member: q.Member, Generation: q.Generation, Partitions: q.Partitions, UserData: q.UserData,
		})
		response.Changed = s.host.Name() != protocol.StickyName && mayHaveChanged(q, self)
	} else {
		response.UserData, err = s.userData(q, self)
	}
	return response, err
}

// userData encodes the member's user data for JoinGroup. It omits the member's
// last assignment, which the Java assignor adds.
func (s *server) userData(q *pipe.MemberRequest, self *protocol.UserData) ([]byte, error) {
	options := host.Options{Labels: self.Labels, Capacity: self.Capacity, Timeout: q.Timeout * 3 / 4, Logger: s.log}
	member, err := host.NewBlocking(options, s.assignor)
	if err != nil {
		return nil, err
	}
	h := member.Hosts[0]
	if h.Name() == protocol.StickyName {
		if self.Conversion == protocol.ConversionAllowed {
			err = fmt.Errorf("assignkit.conversion=allow cannot work with the protocol %q, whose assignments have "+
				"user data; use sticky?cooperative", h.Name())
		}
		return nil, err
	}
	self.Rack = q.Rack
	if q.Kind == pipe.Join {
		// The jar keeps the member's earlier data, as this process may be shared
		// or have restarted.
		earlier, _, err := protocol.DecodeUserData(q.LastJoin)
		if err == nil {
			err = h.SetAssignorData(earlier.Assignor)
		}
		h.Skipped("last join", err)
		self.Assignor = h.AssignorData(q.Topics)

		// Only a join has the version, because the jar keeps other responses.
		self.Policy = h.NewWatch(0).Reported()
	}
	return (&protocol.Joiner{Self: *self}).UserData()
}

// mayHaveChanged reports whether a static member's metadata may differ from the
// metadata that the leader used. This can happen because a restarted static
// member gets its old assignment back without a rebalance.
func mayHaveChanged(q *pipe.MemberRequest, self *protocol.UserData) bool {
	// Empty user data means that the leader omitted the checksum of the
	// member's metadata from the assignment; see protocol.Conversion.
	dropped := q.UserData != nil && len(q.UserData) == 0
	return dropped || protocol.Unconfirmed(q.UserData, self) ||
		protocol.Contradicts(q.UserData, q.Topics, q.Rack, self)
}
