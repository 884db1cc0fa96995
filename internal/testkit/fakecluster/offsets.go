package fakecluster

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Timestamps with a special meaning in ListOffsets.
const (
	latestTimestamp   = -1
	earliestTimestamp = -2
)

// replica returns the broker's replica of a partition, or an error code. The
// epoch parameter is the leader epoch from the client's request, or -1.
func (b *broker) replica(name string, index, epoch int32, leaderOnly bool) (*partition, int16) {
	p := b.view().partition(name, index)
	switch {
	case p == nil:
		return nil, kerr.UnknownTopicOrPartition.Code
	case b.cluster.options.Service == Diskless:
	case !slices.Contains(p.replicas, b.id):
		return nil, kerr.NotLeaderForPartition.Code
	case epoch >= 0 && epoch < p.epoch():
		return nil, kerr.FencedLeaderEpoch.Code
	case epoch > p.epoch():
		return nil, kerr.UnknownLeaderEpoch.Code
	case leaderOnly && p.leader != b.id:
		return nil, kerr.NotLeaderForPartition.Code
	}
	return p, 0
}

// A replicaFunc is [broker.replica], or notLeader to refuse a request.
type replicaFunc func(name string, index, epoch int32, leaderOnly bool) (*partition, int16)

func notLeader(string, int32, int32, bool) (*partition, int16) {
	return nil, kerr.NotLeaderForPartition.Code
}

func listOffsets(r *kmsg.ListOffsetsRequest, replica replicaFunc) kmsg.Response {
	response := kmsg.NewPtrListOffsetsResponse()
	for _, t := range r.Topics {
		results := kmsg.ListOffsetsResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			p, code := replica(t.Topic, asked.Partition, asked.CurrentLeaderEpoch, true)
			result := kmsg.NewListOffsetsResponseTopicPartition()
			result.Partition, result.ErrorCode = asked.Partition, code
			if code == 0 {
				result.Offset, result.LeaderEpoch, result.Timestamp = p.offsetAt(asked.Timestamp)
			}
			if code == 0 && result.Offset >= 0 {
				result.Offset = max(result.Offset, p.start)
			}
			results.Partitions = append(results.Partitions, result)
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}

// offsetAt looks up the offset for a timestamp. For the latest offset it
// returns the current leader epoch, not the last record's epoch.
func (l Log) offsetAt(timestamp int64) (offset int64, epoch int32, found int64) {
	switch timestamp {
	case latestTimestamp:
		return l.End(), l.epoch(), -1
	case earliestTimestamp:
		return 0, l.epochs[0].epoch, -1
	}
	for _, b := range l.batches {
		if b.timestamp >= timestamp {
			return b.first, b.epoch, b.timestamp
		}
	}
	return -1, -1, -1
}

func offsetForLeaderEpoch(r *kmsg.OffsetForLeaderEpochRequest, replica replicaFunc) kmsg.Response {
	response := kmsg.NewPtrOffsetForLeaderEpochResponse()
	for _, t := range r.Topics {
		results := kmsg.OffsetForLeaderEpochResponseTopic{Topic: t.Topic}
		for _, asked := range t.Partitions {
			p, code := replica(t.Topic, asked.Partition, asked.CurrentLeaderEpoch, true)
			result := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			result.Partition, result.ErrorCode = asked.Partition, code
			if code == 0 {
				result.LeaderEpoch, result.EndOffset = p.epochEnd(asked.LeaderEpoch)
			}
			results.Partitions = append(results.Partitions, result)
		}
		response.Topics = append(response.Topics, results)
	}
	return response
}
