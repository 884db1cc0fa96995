package fakecluster

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// followerVersion is the first version of Fetch that followers serve to
// consumers.
const followerVersion = 11

// A result is what a fetch returns for one partition.
type result struct {
	kmsg.FetchResponseTopicPartition
	entry  *entry
	remote *remoteRead // nil unless the records are in remote storage
}

type remoteRead struct {
	read    func() []byte
	latency time.Duration
}

func newResult(e *entry, code int16) result {
	r := result{FetchResponseTopicPartition: kmsg.NewFetchResponseTopicPartition(), entry: e}
	r.Partition = e.key.partition
	r.ErrorCode = code
	r.HighWatermark = -1
	r.RecordBatches = []byte{}
	return r
}

// urgent reports whether the broker must return the result immediately, without
// waiting for records.
func (r *result) urgent() bool {
	return r.ErrorCode != 0 || r.DivergingEpoch.EndOffset >= 0 || r.PreferredReadReplica >= 0
}

// read reads one partition. The parameter room is the unused part of the
// request's MaxBytes.
func (b *broker) read(request *kmsg.FetchRequest, wanted *entry, room int, atLeastOne bool) result {
	asked := &wanted.asked
	// A session remembers the topic's name, which a recreated topic may have
	// taken over.
	if t := b.view().topics[wanted.topic]; t != nil && wanted.key.name == "" && t.id != wanted.key.id {
		return newResult(wanted, kerr.InconsistentTopicID.Code)
	}
	leaderOnly := request.Version < followerVersion
	replica, code := b.replica(wanted.topic, asked.Partition, asked.CurrentLeaderEpoch, leaderOnly)
	if code != 0 {
		return newResult(wanted, code)
	}

	end, lagging := replica.lagging[b.id]
	if !lagging {
		end = replica.End()
	}
	response := newResult(wanted, 0)
	response.HighWatermark = end
	response.LastStableOffset = end
	response.LogStartOffset = replica.start

	// The leader redirects the client to an in-sync follower in the client's
	// rack, and returns no records (KIP-392).
	inRange := asked.FetchOffset >= replica.start && asked.FetchOffset <= end
	if replica.leader == b.id && request.Rack != "" && inRange {
		for _, follower := range replica.inSync()[1:] {
			if Rack(follower) == request.Rack {
				response.PreferredReadReplica = follower
				return response
			}
		}
	}

	// If the client has read records that this log does not have, it learns
	// where the logs diverge. That takes precedence over the range check below.
	if asked.LastFetchedEpoch >= 0 {
		epoch, epochEnd := replica.epochEnd(asked.LastFetchedEpoch)
		epochEnd = min(epochEnd, end)
		if epochEnd < 0 {
			return newResult(wanted, kerr.OffsetOutOfRange.Code)
		}
		if epoch < asked.LastFetchedEpoch || epochEnd < asked.FetchOffset {
			response.DivergingEpoch.Epoch, response.DivergingEpoch.EndOffset = epoch, epochEnd
			return response
		}
	}

	limit := min(room, int(asked.PartitionMaxBytes))
	switch {
	case !inRange:
		return newResult(wanted, kerr.OffsetOutOfRange.Code)
	case asked.FetchOffset < replica.localStart:
		// The remote read runs after a wait without the mutex, so it uses the
		// log and the offsets as they are now.
		log := replica.Log
		from := asked.FetchOffset
		to := replica.localStart
		read := func() []byte { return log.read(from, to, limit, atLeastOne) }
		response.remote = &remoteRead{read, replica.remoteLatency}
	case asked.FetchOffset < end:
		response.RecordBatches = replica.read(asked.FetchOffset, end, limit, atLeastOne)
	}
	return response
}
