package embedded

import (
	"context"
	"time"

	"github.com/IBM/sarama"
	"golang.org/x/sync/errgroup"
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
