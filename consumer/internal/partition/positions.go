package partition

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// ErrSeeked refuses the commit of a message that was delivered before a seek or
// a truncation.
var ErrSeeked = errors.New("commit rejected: the partition was repositioned after this message was delivered")

// Positions tracks the offsets and leader epochs read from each owned
// partition, in order to validate and complete commits. It is safe for
// concurrent use.
type Positions struct {
	// ExactCommits commits offsets as they are: it skips no gap, and accepts a
	// negative offset, which stands for no offset. Set it before the first use.
	ExactCommits bool
	// NoEpochs suits a group in which Sarama commits too, now or after a
	// rollback. Sarama repeats the leader epoch that it found in all its
	// commits, which later looks like a truncation. So commits have no epoch,
	// and committed ones are not checked. Set it before the first use.
	NoEpochs bool

	mu       sync.Mutex
	parts    map[strategy.TopicPartition]*position
	topicIDs map[strategy.TopicPartition][16]byte
	lookUp   func(topic string) [16]byte // takes the topic cache's lock
}

// A position describes one partition. Offsets are NoOffset if unknown.
// Positions.mu guards it.
type position struct {
	// spans holds the leader epochs of the records that were read. It is never
	// empty, and its ends ascend. Each commit includes a leader epoch, so that
	// the next reader can detect a truncated log.
	spans []epochSpan
	// delivered is the offset after the last delivered record. The range
	// [delivered, through) holds only transaction markers, aborted records and
	// compaction gaps.
	delivered, through int64

	floor       int64       // the committed offset at which the member resumed
	rewoundFrom int64       // the read position when the log was truncated
	stored      wire.Offset // the application's last successful commit
}

// An epochSpan is a range of offsets with one leader epoch. It starts where the
// previous span ends.
type epochSpan struct {
	end   int64
	epoch int32 // -1 if unknown
}

// maxSpans limits how many leader epochs are remembered per partition. A few
// are enough, because leaders rarely change and commits stay close to the read
// position.
const maxSpans = 16

// Begin resets a partition's state when reading starts at offset. epoch is the
// leader epoch of the record before offset.
func (ps *Positions) Begin(p strategy.TopicPartition, offset int64, epoch int32) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.parts == nil {
		ps.parts = map[strategy.TopicPartition]*position{}
	}
	ps.parts[p] = &position{
		spans: []epochSpan{{offset, epoch}}, delivered: NoOffset, through: NoOffset,
		floor: NoOffset, rewoundFrom: NoOffset, stored: wire.Offset{Offset: NoOffset},
	}
}

// TrackTopic ties a partition's offsets to the first id that lookUp returns for
// its topic, now or later. A recreated topic therefore never gets them.
func (ps *Positions) TrackTopic(p strategy.TopicPartition, lookUp func(topic string) [16]byte) {
	id := lookUp(p.Topic)
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if ps.topicIDs == nil {
		ps.topicIDs = map[strategy.TopicPartition][16]byte{}
	}
	ps.topicIDs[p] = id
	ps.lookUp = lookUp
}

// topicID returns the id that TrackTopic has tied a partition to, or zero. The
// metadata may have had no id at first, so it looks again until there is one.
func (ps *Positions) topicID(p strategy.TopicPartition) [16]byte {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	id, tracked := ps.topicIDs[p]
	if tracked && id == [16]byte{} {
		id = ps.lookUp(p.Topic)
		ps.topicIDs[p] = id
	}
	return id
}

// with calls f with a partition's position. It does nothing if the partition is
// not tracked.
func (ps *Positions) with(p strategy.TopicPartition, f func(*position)) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	if at := ps.parts[p]; at != nil {
		f(at)
	}
}

// forget drops partitions that are no longer owned.
func (ps *Positions) forget(parts []strategy.TopicPartition) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	for _, p := range parts {
		delete(ps.parts, p)
		delete(ps.topicIDs, p)
	}
}

// setFloor makes Admit reject commits below offset. NoOffset removes the limit.
func (ps *Positions) setFloor(p strategy.TopicPartition, offset int64) {
	ps.with(p, func(at *position) { at.floor = offset })
}

// Read records the end offset and leader epoch of a fetched batch.
func (ps *Positions) Read(p strategy.TopicPartition, b *fetch.Batch) {
	ps.with(p, func(at *position) {
		// After a truncation, deliveries and commits describe a log that is
		// gone. rewoundFrom lets Admit reject the commits of its messages.
		if b.Rewind {
			at.rewoundFrom = max(at.rewoundFrom, at.spans[len(at.spans)-1].end)
			at.delivered = NoOffset
			at.floor = NoOffset
			at.stored.Offset = NoOffset
		}

		// An empty batch extends the gap that a commit may skip.
		if b.Len() == 0 {
			at.through = b.Next
		}

		// The new span replaces those that a rewind has cut off, and continues
		// the last one if that has the same epoch.
		list := slices.DeleteFunc(at.spans, func(e epochSpan) bool { return e.end >= b.Next })
		if n := len(list); n > 0 && list[n-1].epoch == b.LeaderEpoch {
			list = list[:n-1]
		}
		at.spans = list[max(0, len(list)+1-maxSpans):]
		at.spans = append(at.spans, epochSpan{b.Next, b.LeaderEpoch})
	})
}

// deliver stores the offset after the last delivered record. The range [next,
// through) must have no records.
func (ps *Positions) deliver(p strategy.TopicPartition, next, through int64) {
	ps.with(p, func(at *position) { at.delivered, at.through = next, through })
}

// delivered returns the offset after the last delivered record, or NoOffset.
func (ps *Positions) delivered(p strategy.TopicPartition) int64 {
	next := int64(NoOffset)
	ps.with(p, func(at *position) { next = at.delivered })
	return next
}

// EpochBefore returns the epoch of the record before an offset, or -1.
func (ps *Positions) EpochBefore(p strategy.TopicPartition, offset int64) int32 {
	epoch := int32(NoOffset)
	ps.with(p, func(at *position) { epoch = at.epochBefore(offset) })
	return epoch
}

// Offset returns an offset to commit, with its leader epoch.
func (ps *Positions) Offset(p strategy.TopicPartition, offset int64) wire.Offset {
	return wire.Offset{
		TopicPartition: p, Offset: offset, LeaderEpoch: ps.EpochBefore(p, offset), TopicID: ps.topicID(p),
	}
}

func (p *position) epochBefore(offset int64) int32 {
	if i := slices.IndexFunc(p.spans, func(e epochSpan) bool { return offset <= e.end }); i >= 0 {
		return p.spans[i].epoch
	}
	return NoOffset
}

// skipGap advances an offset past any following offsets that have no records.
// As a result, a log that ends in a transaction marker shows no lag.
func (p *position) skipGap(offset int64) int64 {
	if p.delivered != NoOffset && p.delivered <= offset {
		return max(offset, p.through)
	}
	return offset
}

// Admit validates an offset that the application commits, and returns the
// offset to send to the coordinator.
func (ps *Positions) Admit(p strategy.TopicPartition, asked callbacks.Offset) (wire.Offset, error) {
	offset := asked.Offset
	o := wire.Offset{
		TopicPartition: p, Offset: offset, LeaderEpoch: NoOffset, Metadata: asked.Metadata, TopicID: ps.topicID(p),
	}

	// A Sarama handler may reset an offset to OffsetNewest or OffsetOldest.
	if offset < 0 && ps.ExactCommits {
		o.Offset = max(offset, sarama.OffsetOldest)
		return o, nil
	}
	if offset < 0 {
		return o, fmt.Errorf("offset %d is negative", offset)
	}

	err := callbacks.ErrNotOwned // unless the partition is tracked
	ps.with(p, func(at *position) {
		switch {
		case ps.ExactCommits:
			o.LeaderEpoch, err = at.epochBefore(offset), nil
		case offset < at.floor:
			// The message is from an earlier ownership. Its commit would undo
			// the progress of the owners in between.
			err = fmt.Errorf("%w when offset %d was read; the group has committed %d since",
				callbacks.ErrNotOwned, offset, at.floor)
		case at.truncated(offset):
			// The commit would skip the records that replace the lost ones.
			err = ErrSeeked
		default:
			o.Offset, err = at.skipGap(offset), nil
			o.LeaderEpoch = at.epochBefore(o.Offset)
		}
	})

	if ps.NoEpochs {
		o.LeaderEpoch = NoOffset
	}
	return o, err
}

// Store records a successful commit. It also removes the lower bound on
// commits, because from now on the group state machine ignores lower offsets.
func (ps *Positions) Store(o wire.Offset) {
	ps.with(o.TopicPartition, func(at *position) {
		if !at.truncated(o.Offset) { // ignore a late response to a commit from before a truncation
			at.stored, at.floor = o, NoOffset
		}
	})
}

// truncated reports whether an offset lies in a truncated part of the log that
// has not been read again.
func (p *position) truncated(offset int64) bool {
	return offset > p.through && offset <= p.rewoundFrom
}

// Gap returns the last committed offset, advanced past fetched offsets that
// have no records, such as transaction markers. ok reports whether it advanced.
// An application commits only after records, so without this its lag would
// never reach zero.
func (ps *Positions) Gap(p strategy.TopicPartition) (o wire.Offset, ok bool) {
	if ps.ExactCommits {
		return o, false
	}
	ps.with(p, func(at *position) {
		o = at.stored
		o.Offset = at.skipGap(o.Offset)
		o.LeaderEpoch, ok = at.epochBefore(o.Offset), o.Offset != at.stored.Offset
	})
	o.TopicID = ps.topicID(p)
	return o, ok
}
