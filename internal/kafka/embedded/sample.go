package embedded

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/assignkit/assignkit/internal/kafka/grouplog"
)

// sampleTopics are the topics of an imaginary shop, plus __consumer_offsets.
var sampleTopics = []Topic{
	{Name: "orders", Partitions: 12, Records: []int{40, 25, 30, 10}},
	{Name: "payments", Partitions: 6, Records: []int{20, 15}},
	{Name: "clicks", Partitions: 8, Records: []int{50}},
	{Name: "__consumer_offsets", Partitions: 50}, // holds only sampleStoredGroup
}

// sampleGroups consume the sample topics, each with a different strategy and
// lag.
var sampleGroups = []Group{
	{
		Name: "billing", Strategy: sarama.NewBalanceStrategySticky, Members: 3,
		Topics: []string{"orders", "payments"}, Lag: []int64{3, 0, 7},
	},
	{
		Name: "shipping", Strategy: sarama.NewBalanceStrategyCooperativeSticky, Members: 2,
		Topics: []string{"orders"}, Lag: []int64{0, 1},
	},
	{
		Name: "audit", Strategy: sarama.NewBalanceStrategyRange, Members: 3,
		Topics: []string{"clicks", "orders"}, Lag: []int64{12, 0, 0, 0},
	},
}

// sampleStoredGroup is a nightly job in which one member repeatedly leaves and
// rejoins.
var sampleStoredGroup = StoredGroup{Group: "nightly", Topic: sampleTopics[0], Generations: []Generation{
	{41, 120 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51"}},
	{42, 131 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51", "job-4-9a"}},
	{43, 134 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51"}},
	{44, 135 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51", "job-4-b3"}},
	{45, 139 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51", "job-4-08"}},
	{46, 142 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51"}},
	{47, 144 * time.Minute, []string{"job-1-7c", "job-2-e0", "job-3-51", "job-4-d6"}},
	{48, 180 * time.Minute, nil},
}}

// StartSample starts a cluster with topics, records and three live groups:
// billing (sticky), shipping (cooperative-sticky) and audit (range). A fourth
// group, nightly, has only stored history. It returns when the groups are
// stable. Names, counts, offsets and lags are the same in each run, but member
// ids have random suffixes. The caller must close the cluster.
func StartSample(ctx context.Context) (*Cluster, error) {
	c, err := Start(ctx, Options{})
	if err != nil {
		return nil, err
	}
	if err := c.fill(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

func (c *Cluster) fill(ctx context.Context) error {
	if err := c.Create(ctx, sampleTopics...); err != nil {
		return err
	}
	if err := c.Store(ctx, sampleStoredGroup); err != nil {
		return err
	}

	members, end := context.WithCancel(context.Background()) // the members outlive ctx
	c.end = end
	joining, ctx := errgroup.WithContext(ctx)
	for _, g := range sampleGroups {
		joining.Go(func() error { return c.join(ctx, members, g) })
	}
	return joining.Wait()
}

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
