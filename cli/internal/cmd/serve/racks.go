package serve

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/internal/format/pipe"
	"github.com/assignkit/assignkit/internal/host"
	"github.com/assignkit/assignkit/strategy"
)

// describeTopic converts the metadata of a topic, given each broker's rack.
func describeTopic(from *kmsg.MetadataResponseTopic, racks map[int32]string) strategy.Topic {
	t := strategy.Topic{Name: *from.Topic, Partitions: int32(len(from.Partitions))}
	for _, p := range from.Partitions {
		host.SetRacks(&t, p.Partition, p.Leader, p.Replicas, racks)
	}
	return t
}

// refreshRacks refreshes the topics' metadata if brokers have racks, because
// leaders and replicas move. After an error, the cached racks remain in use.
func (n *topicNames) refreshRacks(ctx context.Context, topics []pipe.Topic) error {
	var ids []topicID
	for _, t := range topics {
		if n.cached(t.ID).Name != "" {
			ids = append(ids, t.ID)
		}
	}
	if len(ids) == 0 || !n.hasRacks.Load() {
		return nil
	}
	behind := func(t pipe.Topic) bool { return n.cached(t.ID).Partitions < t.Partitions }
	for {
		if err := n.lookUp(ctx, ids); err != nil || !slices.ContainsFunc(topics, behind) {
			return err
		}
		select {
		case <-time.After(lookupPause):
		case <-ctx.Done():
			return errors.New("the metadata lacks new partitions")
		}
	}
}

// addRacks adds the rack information that the broker does not give assignors:
// the leaders' racks and, on Kafka 4.0, also the replicas' racks.
func (n *topicNames) addRacks(g *strategy.Group, topics []pipe.Topic) {
	ids := make(map[string]topicID, len(topics))
	for _, t := range topics {
		ids[t.Name] = t.ID
	}
	for i := range g.Topics {
		t := &g.Topics[i]
		known := n.cached(ids[t.Name])
		t.LeaderRacks = resize(known.LeaderRacks, t.Partitions)
		if !slices.ContainsFunc(t.Racks, func(racks []string) bool { return len(racks) > 0 }) {
			t.Racks = resize(known.Racks, t.Partitions)
		}
	}
}

// resize truncates or pads a per-partition list to the coordinator's partition
// count. A nil list stays nil.
func resize[T any](list []T, partitions int32) []T {
	if list == nil || partitions < 0 {
		return nil
	}
	resized := make([]T, partitions)
	copy(resized, list)
	return resized
}
