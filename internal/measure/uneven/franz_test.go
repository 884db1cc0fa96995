//go:build e2e

package uneven

import (
	"context"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
)

// franzBacklog is how many fetches may wait for one partition. It is so large
// that a lagging partition does not hold up the others.
const franzBacklog = 1 << 14

// A franzMember is a franz-go consumer with a goroutine per partition.
type franzMember struct {
	kgo.GroupBalancer
	group  *group
	member *member

	mu     sync.Mutex
	claims map[int32]*franzClaim
}

type franzClaim struct {
	fetched chan []*kgo.Record
	revoked chan struct{}
	done    chan struct{}
}

func (g *group) startFranz(m *member) error {
	f := &franzMember{
		GroupBalancer: kgo.CooperativeStickyBalancer(), group: g, member: m, claims: map[int32]*franzClaim{},
	}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(g.brokers...), kgo.Dialer(embeddedtest.Dialer{}.DialContext),
		kgo.ConsumerGroup(g.topic), kgo.ConsumeTopics(g.topic), kgo.Balancers(f),
		kgo.AutoCommitMarks(), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(f.assign), kgo.OnPartitionsRevoked(f.revoke), kgo.OnPartitionsLost(f.release),
	)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	m.stop = stop
	g.running.Go(func() {
		defer client.CloseAllowingRebalance()
		for ctx.Err() == nil {
			client.PollFetches(ctx).EachPartition(f.dispatch)
			client.AllowRebalance()
		}
	})
	return nil
}

// MemberBalancer records that this member is the group leader, because franz-go
// calls it only on the leader.
func (f *franzMember) MemberBalancer(
	members []kmsg.JoinGroupResponseMember,
) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	f.group.elected(f.member)
	return f.GroupBalancer.MemberBalancer(members)
}

func (f *franzMember) dispatch(p kgo.FetchTopicPartition) {
	f.mu.Lock()
	c := f.claims[p.Partition]
	f.mu.Unlock()
	if c != nil && len(p.Records) > 0 {
		c.fetched <- p.Records
	}
}

func (f *franzMember) assign(_ context.Context, client *kgo.Client, added map[string][]int32) {
	f.group.assigned(f.member, added[f.group.topic])
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, p := range added[f.group.topic] {
		c := &franzClaim{make(chan []*kgo.Record, franzBacklog), make(chan struct{}), make(chan struct{})}
		f.claims[p] = c
		go c.consume(client, f.group.handler(f.member))
	}
}

func (f *franzMember) revoke(ctx context.Context, client *kgo.Client, removed map[string][]int32) {
	f.release(ctx, client, removed)
	_ = client.CommitMarkedOffsets(ctx) // a failure shows as repeated records
}

// release waits until the partitions have finished their current records.
func (f *franzMember) release(_ context.Context, _ *kgo.Client, removed map[string][]int32) {
	var ending []*franzClaim
	f.mu.Lock()
	for _, p := range removed[f.group.topic] {
		if c := f.claims[p]; c != nil {
			delete(f.claims, p)
			close(c.revoked)
			ending = append(ending, c)
		}
	}
	f.mu.Unlock()
	for _, c := range ending {
		<-c.done
	}
}

func (c *franzClaim) consume(client *kgo.Client, h handler) {
	defer close(c.done)
	for {
		select {
		case <-c.revoked:
			return
		case records := <-c.fetched:
			for _, r := range records {
				if isClosed(c.revoked) || h(context.Background(), r.Partition, r.Offset) != nil {
					return
				}
				client.MarkCommitRecords(r)
			}
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
