package embedded

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// A StoredGroup is the history of a group that has no live members. The group
// consumed one topic with Kafka's range assignor.
type StoredGroup struct {
	Group       string
	Topic       Topic
	Generations []Generation
}

// A Generation is one generation of a [StoredGroup].
type Generation struct {
	Number int32
	At     time.Duration // when the generation began, relative to the sample records' base timestamp
	// Members lists the member ids. Each is a client id, a dash, and a suffix
	// that changes when the client restarts.
	Members []string
}

// Store writes the group records that a real coordinator would write, as kfake
// writes none. [grouplog.Topic] must exist.
func (c *Cluster) Store(ctx context.Context, p StoredGroup) error {
	key := kmsg.GroupMetadataKey{Version: 2, Group: p.Group}
	for _, g := range p.Generations {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := c.StoreRecord(p.Group, key.AppendTo(nil), g.value(p.Topic)); err != nil {
			return fmt.Errorf("storing generation %d of %s: %w", g.Number, p.Group, err)
		}
	}
	return nil
}

// StoreRecord appends a raw record to the group's partition of
// [grouplog.Topic].
func (c *Cluster) StoreRecord(group string, key, value []byte) error {
	all, err := c.client.Partitions(grouplog.Topic)
	if err != nil {
		return err
	}
	return c.send(grouplog.Topic, grouplog.Partition(group, int32(len(all))),
		[]*sarama.Record{{Key: key, Value: value}})
}

func (g Generation) value(t Topic) []byte {
	v := kmsg.GroupMetadataValue{
		Version: 3, ProtocolType: "consumer", Generation: g.Number, CurrentStateTimestamp: epoch.Add(g.At).UnixMilli(),
	}
	if len(g.Members) > 0 {
		v.Protocol, v.Leader = new("range"), &g.Members[0]
	}

	says := kmsg.ConsumerMemberMetadata{Topics: []string{t.Name}}
	next := int32(0)
	for i, id := range slices.Sorted(slices.Values(g.Members)) {
		has := kmsg.ConsumerMemberAssignmentTopic{Topic: t.Name}
		waiting := int32(len(g.Members) - i)
		for range (t.Partitions - next + waiting - 1) / waiting {
			has.Partitions = append(has.Partitions, next)
			next++
		}

		given := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{has}}
		v.Members = append(v.Members, kmsg.GroupMetadataValueMember{
			MemberID: id, ClientID: id[:max(0, strings.LastIndex(id, "-"))], ClientHost: "/127.0.0.1",
			SessionTimeoutMillis: 45_000, RebalanceTimeoutMillis: 60_000,
			Subscription: says.AppendTo(nil), Assignment: given.AppendTo(nil),
		})
	}
	return v.AppendTo(nil)
}
