package main

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/strategy"
)

// franzPeers are the balancers of github.com/twmb/franz-go.
func franzPeers() []Peer {
	var list []Peer
	for _, b := range []kgo.GroupBalancer{
		kgo.CooperativeStickyBalancer(), kgo.StickyBalancer(), kgo.RangeBalancer(), kgo.RoundRobinBalancer(),
	} {
		list = append(list, franzPeer(b, false))
	}
	return list
}

// franzPeer wraps a franz-go balancer. If racks is true, the balancer behaves
// as in a client that sets kgo.Rack and kgo.BalanceRacks.
func franzPeer(b kgo.GroupBalancer, racks bool) Peer {
	return Peer{
		Library: "franz-go", Assignor: b.ProtocolName(), Cooperative: b.IsCooperative(),
		Prepare: func(g *strategy.Group) (Call, error) { return prepareFranz(b, g, racks), nil },
	}
}

// balanceRacks gives a balancer the racks of members and partition leaders. It
// uses reflection for two private fields that only a running client sets.
func balanceRacks(b *kgo.ConsumerBalancer, g *strategy.Group) error {
	for i := range g.Members {
		_, metadata := b.MemberAt(i)
		metadata.Rack = kmsg.StringPtr(g.Members[i].Rack)
	}
	leaders := make(map[string][]string, len(g.Topics))
	for i := range g.Topics {
		leaders[g.Topics[i].Name] = slices.Clone(g.Topics[i].LeaderRacks)
	}
	for name, value := range map[string]any{"partitionRacks": leaders, "balanceRacks": true} {
		field := reflect.ValueOf(b).Elem().FieldByName(name)
		if !field.IsValid() || field.Type() != reflect.TypeOf(value) {
			return fmt.Errorf("kgo.ConsumerBalancer has no field %s of type %T", name, value)
		}
		reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(value))
	}
	return nil
}

// prepareFranz encodes the members' metadata. The call times a leader's work
// from those bytes to the encoded assignments.
func prepareFranz(assignor kgo.GroupBalancer, group *strategy.Group, racks bool) Call {
	members := make([]kmsg.JoinGroupResponseMember, 0, len(group.Members))
	for i := range group.Members { // already sorted as balancers expect
		member := &group.Members[i]
		joined := kmsg.NewJoinGroupResponseMember()
		joined.MemberID = member.ID
		if member.InstanceID != "" {
			joined.InstanceID = kmsg.StringPtr(member.InstanceID)
		}
		joined.ProtocolMetadata = assignor.JoinGroupMetadata(
			slices.Clone(member.Topics), ownedMap(member.Owned), member.Generation)
		members = append(members, joined)
	}

	topics := make(map[string]int32, len(group.Topics))
	for i := range group.Topics {
		topics[group.Topics[i].Name] = group.Topics[i].Partitions
	}

	return func(context.Context) (plan, time.Duration, error) {
		started := cpuTime()
		memberBalancer, _, err := assignor.MemberBalancer(members)
		if err != nil {
			return nil, 0, err
		}
		balancer := memberBalancer.(*kgo.ConsumerBalancer)
		if racks {
			if err := balanceRacks(balancer, group); err != nil {
				return nil, 0, err
			}
		}
		assignment, err := balancer.BalanceOrError(topics)
		if err != nil {
			return nil, 0, err
		}
		encoded := assignment.IntoSyncAssignment()
		took := cpuTime() - started

		p := make(plan, len(encoded))
		for _, m := range encoded {
			p[m.MemberID], err = kgo.ParseConsumerSyncAssignment(m.MemberAssignment)
			if err != nil {
				return nil, 0, err
			}
		}
		return p, took, nil
	}
}
