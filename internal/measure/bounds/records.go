//go:build linux

package main

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/kafka/grouplog"
	"github.com/assignkit/assignkit/strategy"
)

// stored returns the address of a cluster whose __consumer_offsets has a rolling
// deploy of the named group. The name says what kind of group that is: classic,
// or one of KIP-848 that subscribes by names or by pattern.
func (f *fixture) stored(ctx context.Context, name string) (string, error) {
	addr, err := f.broker(ctx)
	if err != nil || f.written[name] {
		return addr, err
	}
	f.written[name] = true
	if name != "classic" {
		return addr, f.storeEpochs(name)
	}

	group := embedded.StoredGroup{Group: name, Topic: embedded.Topic{Name: "orders"}}
	for _, t := range f.group.Topics {
		group.Topic.Partitions += t.Partitions
	}
	for s := range f.deploys(1) {
		group.Generations = append(group.Generations,
			embedded.Generation{Number: s.generation, At: s.time.Sub(start), Members: s.ids()})
	}
	return addr, f.cluster.Store(ctx, group)
}

// storeEpochs writes the records of a KIP-848 group. Each new member takes the
// partitions of the member that it replaces.
func (f *fixture) storeEpochs(group string) (err error) {
	store := func(kind grouplog.Kind, value fields, member ...string) {
		key := binary.BigEndian.AppendUint16(nil, uint16(kind))
		for _, name := range append([]string{group}, member...) {
			key = append(binary.BigEndian.AppendUint16(key, uint16(len(name))), name...)
		}
		if value != nil {
			value = append(append(fields{0, 0}, value...), 0) // the version, and no tagged fields
		}
		err = errors.Join(err, f.cluster.StoreRecord(group, key, value))
	}
	join := func(m strategy.Member) {
		topics, pattern := m.Topics, ""
		if group == "pattern" {
			topics, pattern = nil, ".*"
		}
		value := fields{}.text("").text(m.Rack).text("app").text("/127.0.0.1").count(len(topics))
		for _, name := range topics {
			value = value.text(name)
		}
		store(grouplog.ConsumerMember, value.text(pattern).int(60_000).text("uniform"), m.ID)
		store(grouplog.ConsumerTargetMember, f.target(m.Owned), m.ID)
	}

	topics := fields{}.count(len(f.group.Topics))
	for _, t := range f.group.Topics {
		topics = append(append(topics, f.topicID(t.Name)...).text(t.Name).int(t.Partitions).count(0), 0)
	}
	store(grouplog.ConsumerPartitions, topics)
	for _, m := range f.group.Members {
		join(m)
	}

	for s := range f.deploys(1) {
		if s.joined {
			join(s.members[len(s.members)-1])
		} else {
			store(grouplog.ConsumerMember, nil, s.member)
		}
		store(grouplog.ConsumerGroup, fields{}.int(s.generation))
		store(grouplog.ConsumerTarget, fields{}.int(s.generation))
	}
	return err
}

func (f *fixture) target(list []strategy.TopicPartitions) fields {
	value := fields{}.count(len(list))
	for _, tp := range list {
		value = append(value, f.topicID(tp.Topic)...).count(len(tp.Partitions))
		for _, p := range tp.Partitions {
			value = value.int(p)
		}
		value = append(value, 0)
	}
	return value
}

// fields builds a value in Kafka's flexible encoding. Package kmsg has no types
// for these records.
type fields []byte

func (f fields) int(n int32) fields   { return binary.BigEndian.AppendUint32(f, uint32(n)) }
func (f fields) count(n int) fields   { return binary.AppendUvarint(f, uint64(n+1)) }
func (f fields) text(s string) fields { return append(f.count(len(s)), s...) }
