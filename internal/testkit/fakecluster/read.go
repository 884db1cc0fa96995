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
func (b *broker) read(request *kmsg.FetchRequest, e *entry, room int, atLeastOne bool) result {
	asked := &e.asked
	if t := b.view().topics[e.topic]; t != nil && e.key.name == "" && t.id != e.key.id {
		return newResult(e, kerr.InconsistentTopicID.Code)
	}
	p, code := b.replica(e.topic, asked.Partition, asked.CurrentLeaderEpoch, request.Version < followerVersion)
	if code != 0 {
		return newResult(e, code)
	}
	end, lagging := p.lagging[b.id]
	if !lagging {
		end = p.End()
	}
	r := newResult(e, 0)
	r.HighWatermark = end
	r.LastStableOffset = end
	r.LogStartOffset = p.start
	inRange := asked.FetchOffset >= p.start && asked.FetchOffset <= end
	if p.leader == b.id && request.Rack != "" && inRange {
		for _, follower := range p.inSync()[1:] {
			if Rack(follower) == request.Rack {
				r.PreferredReadReplica = follower
				return r
			}
		}
	}
	if asked.LastFetchedEpoch >= 0 {
		epoch, epochEnd := p.epochEnd(asked.LastFetchedEpoch)
		epochEnd = min(epochEnd, end)
		if epochEnd < 0 {
			return newResult(e, kerr.OffsetOutOfRange.Code)
		}
		if epoch < asked.LastFetchedEpoch || epochEnd < asked.FetchOffset {
			r.DivergingEpoch.Epoch, r.DivergingEpoch.EndOffset = epoch, epochEnd
			return r
		}
	}
	limit := min(room, int(asked.PartitionMaxBytes))
	switch {
	case !inRange:
		return newResult(e, kerr.OffsetOutOfRange.Code)
	case asked.FetchOffset < p.localStart:
		log := p.Log
		from := asked.FetchOffset
		to := p.localStart
		r.remote = &remoteRead{func() []byte { return log.read(from, to, limit, atLeastOne) }, p.remoteLatency}
	case asked.FetchOffset < end:
		r.RecordBatches = p.read(asked.FetchOffset, end, limit, atLeastOne)
	}
	return r
}
