package leader

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// A cluster implements [host.Cluster]. Its connections are not shared, so that a
// measurement delays neither fetches nor group requests.
type cluster struct {
	opts *Options

	mu     sync.Mutex
	askers map[int32]*transport.Asker
	addrs  map[int32]string
}

// Connect implements [host.Client.Connect].
func (p *Planner) Connect() (host.Cluster, error) {
	return &cluster{opts: p.opts, askers: map[int32]*transport.Asker{}, addrs: map[int32]string{}}, nil
}

func (c *cluster) timeout() time.Duration { return host.MeasureTimeout(&c.opts.Signals) }

func (c *cluster) Committed(ctx context.Context, parts []strategy.TopicPartition) (host.Offsets, host.Failures, error) {
	committed, err := c.opts.Client.CommittedSoFar(ctx, parts)
	offsets := make(host.Offsets, len(committed))
	for p, o := range committed {
		offsets[p] = o.Offset
	}
	refused, _ := groupclient.SplitRefusal(err)
	return offsets, refused, err
}

func (c *cluster) ByLeader(
	ctx context.Context, parts []strategy.TopicPartition, stale bool,
) (map[int32][]strategy.TopicPartition, error) {
	if stale {
		c.opts.Topics.RefreshLeaders(ctx, parts)
	}
	led, leaderless := c.opts.Topics.ByLeader(parts)
	if stale && len(leaderless) > 0 { // their topic may have been deleted
		c.opts.Topics.RefreshSoon()
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	byNode := map[int32][]strategy.TopicPartition{}
	for leader, list := range led {
		byNode[leader.Node], c.addrs[leader.Node] = list, leader.Addr
		if c.askers[leader.Node] == nil {
			c.askers[leader.Node] = transport.NewAsker(c.opts.Sarama, c.timeout)
		}
	}
	return byNode, nil
}

func (c *cluster) ListOffsets(
	ctx context.Context, node int32, timestamps host.Offsets,
) (host.Offsets, host.Failures, error) {
	var queries []transport.OffsetQuery
	for _, p := range slices.SortedFunc(maps.Keys(timestamps), strategy.TopicPartition.Compare) {
		queries = append(queries, transport.OffsetQuery{TopicPartition: p, Timestamp: timestamps[p], LeaderEpoch: -1})
	}

	c.mu.Lock()
	asker, addr := c.askers[node], c.addrs[node]
	c.mu.Unlock()
	committed := c.opts.Sarama.Consumer.IsolationLevel == sarama.ReadCommitted
	responses, err := transport.ListOffsetsAt(ctx, asker, addr, queries, committed, c.timeout())

	found, failed := host.Offsets{}, host.Failures{}
	for i, r := range responses {
		switch p := queries[i].TopicPartition; {
		case r.Err == nil:
			found[p] = r.Offset
		case transport.KindOf(r.Err).NeedsLeader():
			failed[p] = host.ErrMoved
		default:
			failed[p] = r.Err
		}
	}
	return found, failed, err
}

func (c *cluster) Start(p strategy.TopicPartition) (at int64, isTimestamp bool) {
	switch start := c.opts.Starts.Default(p); start.From {
	case callbacks.FromLatest:
		return host.Newest, true
	case callbacks.FromOffset:
		return start.Offset, false
	case callbacks.FromTimestamp:
		return max(0, start.Time.UnixMilli()), true
	default:
		return host.Oldest, true
	}
}

func (c *cluster) Close() {
	for _, asker := range c.askers {
		asker.Close()
	}
}
