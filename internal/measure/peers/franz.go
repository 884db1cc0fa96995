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
		Prepare: func(g *strategy.Group) (Call, error) { return prepareFranz(b, g, racks) },
	}
}

// balanceRacks gives a balancer the racks of members and partition leaders. It
// uses reflection for two private fields that only a running client sets.
func balanceRacks(balancer kgo.GroupMemberBalancer, g *strategy.Group) error {
	b, ok := balancer.(*kgo.ConsumerBalancer)
	if !ok {
		return fmt.Errorf("cannot give racks to a %T", balancer)
	}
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

// prepareFranz encodes and decodes the members' metadata, as franz-go's members
// and leader do before balancing.
func prepareFranz(assignor kgo.GroupBalancer, group *strategy.Group, racks bool) (Call, error) {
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

	balancer, _, err := assignor.MemberBalancer(members)
	if err == nil && racks {
		err = balanceRacks(balancer, group)
	}
	if err != nil {
		return nil, err
	}

	topics := make(map[string]int32, len(group.Topics))
	for i := range group.Topics {
		topics[group.Topics[i].Name] = group.Topics[i].Partitions
	}

	// Only the balancing is timed, without the conversions around it.
	return func(context.Context) (plan, time.Duration, error) {
		var assignment kgo.IntoSyncAssignment
		var err error
		started := time.Now()
		if fallible, ok := balancer.(kgo.GroupMemberBalancerOrError); ok {
			assignment, err = fallible.BalanceOrError(topics)
		} else {
			assignment = balancer.Balance(topics)
		}
		took := time.Since(started)
		if err != nil {
			return nil, took, err
		}

		balanced, ok := assignment.(*kgo.BalancePlan)
		if !ok {
			return nil, took, fmt.Errorf("the balancer answers with a %T, which this program cannot read", assignment)
		}
		return balanced.AsMemberIDMap(), took, nil
	}, nil
}
