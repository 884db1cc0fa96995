package fakecluster

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchLatency is the time that a fetch request takes to reach the broker.
// Other requests have no latency, because Sarama holds a mutex while it waits
// for their responses. A goroutine that blocks on that mutex would stop virtual
// time.
const fetchLatency = time.Millisecond

// leaderHintVersion is the first version of Fetch whose errors name the leader.
const leaderHintVersion = 16

func (b *broker) fetch(conn *connection, request *kmsg.FetchRequest) kmsg.Response {
	b.cluster.unlocked(func() { conn.sleep(fetchLatency) })

	response := kmsg.NewPtrFetchResponse()
	response.Version = request.Version
	fetchSession, code := b.session(request)
	if code != 0 {
		response.ErrorCode = code
		return response
	}
	incremental := fetchSession.id != 0
	epoch := fetchSession.epoch
	b.limitToQuota(request)

	// An unknown partition gets an error, but does not end the long poll for
	// the other partitions.
	known, unknown := b.resolve(fetchSession)
	results := b.await(conn, request, known)
	results = append(results, unknown...)
	response.SessionID = fetchSession.id
	if fetchSession.epoch != epoch { // another request used the session meanwhile
		response.ErrorCode = kerr.InvalidFetchSessionEpoch.Code
		return response
	}

	if incremental {
		results = slices.DeleteFunc(results, func(r result) bool { return !r.isNews() })
	}
	b.fill(response, results)

	// A throttled response is empty. It opens no fetch session, but an existing
	// session's epoch still advances.
	response.ThrottleMillis = b.throttle(conn.client, response)
	if response.ThrottleMillis > 0 {
		response.Topics, response.Brokers = nil, nil
		return response
	}

	fetchSession.sent(results, incremental)
	if request.SessionEpoch == openSession {
		b.keep(fetchSession)
		response.SessionID = fetchSession.id
	}
	return response
}

// resolve returns the session's partitions that are in the broker's metadata,
// and an error result for each other partition.
func (b *broker) resolve(s *session) (known []*entry, unknown []result) {
	view := b.view()
	known = make([]*entry, 0, len(s.entries))
	for _, e := range s.entries {
		if e.topic == "" {
			e.topic = view.name(e.key.id)
		}
		switch {
		case e.topic == "":
			unknown = append(unknown, newResult(e, kerr.UnknownTopicID.Code))
		case view.partition(e.topic, e.key.partition) == nil:
			unknown = append(unknown, newResult(e, kerr.UnknownTopicOrPartition.Code))
		default:
			known = append(known, e)
		}
	}
	return known, unknown
}

// await reads the partitions until MinBytes are available, MaxWait has passed,
// or a result such as an error must be returned immediately.
func (b *broker) await(conn *connection, request *kmsg.FetchRequest, entries []*entry) []result {
	cluster := b.cluster
	maxWait := time.Duration(request.MaxWaitMillis) * time.Millisecond
	expired := maxWait <= 0 || len(entries) == 0
	timer := time.NewTimer(maxWait)
	defer timer.Stop()

	results := make([]result, len(entries))
	for {
		size := 0
		urgent := false
		remote := -1
		for i, e := range entries {
			// The first partition with records returns a batch even if that
			// exceeds the limits, so that the client makes progress (KIP-74).
			results[i] = b.read(request, e, int(request.MaxBytes)-size, size == 0)
			size += len(results[i].RecordBatches)
			urgent = urgent || results[i].urgent()
			if remote < 0 && results[i].remote != nil {
				remote = i
			}
		}

		if remote >= 0 {
			b.readRemote(conn, &results[remote], maxWait)
			return results
		}
		if expired || urgent || size >= int(request.MinBytes) {
			return results
		}

		// Take the channel before unlocking, so that no change is missed. After
		// a timeout, the loop reads once more.
		changed := cluster.changed
		cluster.unlocked(func() {
			select {
			case <-changed:
			case <-timer.C:
				expired = true
			case <-conn.closed:
				expired = true
			}
		})
	}
}

// readRemote reads from remote storage as Kafka 3.6 does. Each request reads
// only one remote partition. A read that takes longer than MaxWait is
// cancelled.
func (b *broker) readRemote(conn *connection, r *result, maxWait time.Duration) {
	b.cluster.unlocked(func() { conn.sleep(min(r.remote.latency, maxWait)) })
	if r.remote.latency <= maxWait {
		r.RecordBatches = r.remote.read()
	}
}

// fill adds the results to a response.
func (b *broker) fill(response *kmsg.FetchResponse, results []result) {
	for i := range results {
		r := &results[i]
		moved := r.ErrorCode == kerr.NotLeaderForPartition.Code || r.ErrorCode == kerr.FencedLeaderEpoch.Code
		if moved && response.Version >= leaderHintVersion {
			b.hintLeader(response, r)
		}
		// Only consecutive partitions share a topic entry, so a topic may
		// appear twice.
		key, last := r.entry.key, len(response.Topics)-1
		if last < 0 || response.Topics[last].Topic != key.name || response.Topics[last].TopicID != key.id {
			response.Topics = append(response.Topics, kmsg.FetchResponseTopic{Topic: key.name, TopicID: key.id})
			last++
		}
		response.Topics[last].Partitions = append(response.Topics[last].Partitions, r.FetchResponseTopicPartition)
	}
}

// hintLeader names a partition's leader, and adds its address to the response.
func (b *broker) hintLeader(response *kmsg.FetchResponse, r *result) {
	view := b.view()
	p := view.partition(r.entry.topic, r.Partition)
	if p == nil {
		return
	}
	r.CurrentLeader.LeaderID, r.CurrentLeader.LeaderEpoch = p.leader, p.epoch()
	if !slices.ContainsFunc(response.Brokers, func(n kmsg.FetchResponseBroker) bool { return n.NodeID == p.leader }) {
		response.Brokers = append(response.Brokers, kmsg.FetchResponseBroker{
			NodeID: p.leader, Host: view.host(p.leader), Port: port, Rack: new(Rack(p.leader)),
		})
	}
}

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

// quotaWindow is the time over which brokers average a client's rate. Kafka's
// default is eleven one-second samples.
const quotaWindow = 11 * time.Second

// A sample is the size of one fetch response.
type sample struct {
	at    time.Time
	bytes int
}

// limitToQuota caps a request's MaxBytes and MinBytes at the size that the
// quota allows in one window. A larger response would be throttled forever.
func (b *broker) limitToQuota(r *kmsg.FetchRequest) {
	if quota := b.cluster.quota; quota > 0 {
		r.MaxBytes = min(r.MaxBytes, int32(quota)*int32(quotaWindow/time.Second-1))
		r.MinBytes = min(r.MinBytes, r.MaxBytes)
	}
}

// throttle returns the milliseconds that a client must wait if the response
// exceeds its quota. Otherwise it counts the response and returns 0.
func (b *broker) throttle(client *Client, response *kmsg.FetchResponse) int32 {
	quota := b.cluster.quota
	if quota == 0 {
		return 0
	}
	b.usage[client] = slices.DeleteFunc(b.usage[client], func(s sample) bool { return time.Since(s.at) >= quotaWindow })
	size := len(response.AppendTo(nil))
	total := size
	for _, s := range b.usage[client] {
		total += s.bytes
	}
	if millis := int64(total)*1000/int64(quota) - quotaWindow.Milliseconds(); millis > 0 {
		client.traffic.Throttled++
		return int32(millis)
	}
	b.usage[client] = append(b.usage[client], sample{time.Now(), size})
	return 0
}
