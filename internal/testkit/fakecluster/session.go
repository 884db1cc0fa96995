package fakecluster

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Session epochs of full fetch requests (KIP-227).
const (
	openSession = 0
	noSession   = -1
)

// A session holds the partitions of a fetch session, in the order in which they
// are read. A full fetch uses a temporary session, whose id is 0 until the
// broker stores it.
type session struct {
	id, epoch int32
	entries   []*entry
	index     map[entryKey]*entry
}

// An entryKey has either a topic name or a topic id, depending on the request's
// version.
type entryKey struct {
	name      string
	id        [16]byte
	partition int32
}

type entry struct {
	key entryKey
	// topic is the topic's name, or "" until the broker can resolve the topic
	// id. The name stays after the topic is deleted.
	topic string
	asked kmsg.FetchRequestTopicPartition

	// The offsets that were last reported to the client.
	highWatermark, logStart int64
}

// session applies a request to its session, or returns a top-level error code.
func (b *broker) session(r *kmsg.FetchRequest) (*session, int16) {
	if r.SessionEpoch == openSession || r.SessionEpoch == noSession {
		delete(b.sessions, r.SessionID)
		s := &session{index: map[entryKey]*entry{}}
		s.add(r)
		return s, 0
	}
	s := b.sessions[r.SessionID]
	switch {
	case s == nil:
		return nil, kerr.FetchSessionIDNotFound.Code
	case s.epoch != r.SessionEpoch:
		return nil, kerr.InvalidFetchSessionEpoch.Code
	}
	s.epoch++
	s.add(r)
	s.forget(r)
	if len(s.entries) == 0 {
		delete(b.sessions, s.id)
		return &session{}, 0
	}
	return s, 0
}

func (s *session) add(r *kmsg.FetchRequest) {
	for _, t := range r.Topics {
		for _, asked := range t.Partitions {
			key := entryKey{t.Topic, t.TopicID, asked.Partition}
			if s.index[key] == nil {
				s.index[key] = &entry{key: key, topic: t.Topic, highWatermark: -1, logStart: -1}
				s.entries = append(s.entries, s.index[key])
			}
			s.index[key].asked = asked
		}
	}
}

func (s *session) forget(r *kmsg.FetchRequest) {
	if len(r.ForgottenTopics) == 0 {
		return
	}
	for _, t := range r.ForgottenTopics {
		for _, partition := range t.Partitions {
			delete(s.index, entryKey{t.Topic, t.TopicID, partition})
		}
	}
	s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool { return s.index[e.key] == nil })
}

// keep stores the session of a full fetch under a new id.
func (b *broker) keep(s *session) {
	b.lastSession++
	s.id, s.epoch = b.lastSession, 1
	b.sessions[s.id] = s
}

// isNews reports whether an incremental response must include the result.
func (r *result) isNews() bool {
	return len(r.RecordBatches) > 0 || r.urgent() ||
		r.HighWatermark != r.entry.highWatermark || r.LogStartOffset != r.entry.logStart
}

// sent records the high watermarks and log start offsets in a response. After
// an incremental fetch, it moves partitions that returned records to the end of
// the session's list, so that they cannot starve the others.
func (s *session) sent(results []result, incremental bool) {
	var served []*entry
	for i := range results {
		r := &results[i]
		r.entry.highWatermark, r.entry.logStart = r.HighWatermark, r.LogStartOffset
		if incremental && len(r.RecordBatches) > 0 {
			served = append(served, r.entry)
		}
	}
	s.entries = slices.DeleteFunc(s.entries, func(e *entry) bool { return slices.Contains(served, e) })
	s.entries = append(s.entries, served...)
}
