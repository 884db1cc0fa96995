package live

import (
	"context"
	"maps"
	"slices"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/cli/internal/cluster/connect"
	"github.com/assignkit/assignkit/strategy"
)

// A Lookup asks for an offset of a partition.
type Lookup struct {
	Partition strategy.TopicPartition
	At        int64 // a time in milliseconds, [LogStart] or [StableEnd]
}

// Values of Lookup.At that select the log start offset and the last stable
// offset.
const (
	LogStart  = sarama.OffsetOldest
	StableEnd = sarama.OffsetNewest
)

// LookUp returns the offset for each lookup. A lookup by timestamp gives the
// offset of the first record at or after that time, or [Unknown] if there is
// none. The result omits a lookup if the request to the partition's leader
// fails.
func LookUp(ctx context.Context, client *connect.Client, lookups []Lookup) (map[Lookup]int64, error) {
	defer context.AfterFunc(ctx, client.Cut)()
	s := &session{ctx: ctx, client: client}
	topics := map[string]bool{}
	for _, l := range lookups {
		topics[l.Partition.Topic] = true
	}
	meta, err := s.metadata(slices.Sorted(maps.Keys(topics)))
	if err != nil {
		return nil, err
	}
	described := topicsByName(meta)
	found, e := map[Lookup]int64{}, s.newEnds()
	for round, times := range inRounds(lookups) {
		partitions := slices.SortedFunc(maps.Keys(times), strategy.TopicPartition.Compare)
		partitions = slices.DeleteFunc(partitions, func(p strategy.TopicPartition) bool { return e.failed[p] != "" })
		e.times, e.stable = times, round == stableRound
		e.ask(partitions, described)
		for p, offset := range e.found {
			found[Lookup{p, times[p]}] = offset
		}
		clear(e.found)
	}
	return found, ctx.Err()
}

// stableRound has the lookups of [StableEnd], which need read_committed.
const stableRound = 0

// inRounds packs lookups into few requests. A request may name a partition only
// once, but each with a time of its own.
func inRounds(lookups []Lookup) []map[strategy.TopicPartition]int64 {
	rounds := []map[strategy.TopicPartition]int64{stableRound: {}}
	seen := map[Lookup]bool{}
	lastRound := map[strategy.TopicPartition]int{}
	for _, l := range lookups {
		if seen[l] {
			continue
		}
		seen[l] = true
		round := stableRound
		if l.At != StableEnd {
			lastRound[l.Partition]++
			round = lastRound[l.Partition]
		}
		if round == len(rounds) {
			rounds = append(rounds, map[strategy.TopicPartition]int64{})
		}
		rounds[round][l.Partition] = l.At
	}
	return rounds
}

// ListsAllGroups reports whether the user has the Describe ACL on the cluster.
// Without that ACL, brokers list only the groups that the user may describe.
func ListsAllGroups(ctx context.Context, client *connect.Client) (all, known bool) {
	resp, err := aboutCluster(ctx, client)
	if err != nil || resp.Version < 8 || resp.ClusterAuthorizedOperations < 0 {
		return false, false
	}
	return resp.ClusterAuthorizedOperations&(1<<sarama.AclOperationDescribe) != 0, true
}

// IsEmbedded reports whether the cluster is an in-process one.
func IsEmbedded(ctx context.Context, client *connect.Client) bool {
	resp, err := aboutCluster(ctx, client)
	return err == nil && text(resp.ClusterID) == "assignkit-embedded"
}

func aboutCluster(ctx context.Context, client *connect.Client) (*sarama.MetadataResponse, error) {
	s := &session{ctx: ctx, client: client}
	req := sarama.NewMetadataRequest(s.version(), []string{"__consumer_offsets"}) // an empty list would mean all topics
	// Only versions 8 to 10 return the cluster's authorized operations.
	req.Version, req.IncludeClusterAuthorizedOperations = min(req.Version, 10), true
	return s.askAny(func(b *sarama.Broker) (*sarama.MetadataResponse, error) { return b.GetMetadata(req) })
}
