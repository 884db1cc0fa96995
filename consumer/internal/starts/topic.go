package starts

import (
	"time"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A topic is what the member knows about the starts of one topic incarnation.
// The tracker's lock guards it.
type topic struct {
	topics.Topic
	baseline *topics.Baseline

	// firstKnown only falls, and is at most firstSeen.
	firstSeen  int32 // the first partition that this member saw appear
	firstKnown int32 // the first partition that any member has named as added
	state      state
	offsets    offsetKind // only rises
	resumes    bool       // see [Tracker.Resumes]

	unstartedAt time.Time // when the member first found a partition without an offset
	warnedOfAge bool

	hasOffset map[int32]bool        // partitions with a commit or a stored start
	resolved  map[int32]position    // starts that this member has looked up
	written   map[int32]wire.Offset // stored starts
}

// A state says how a member tells a topic's added partitions from the others.
type state int

const (
	unasked state = iota // no fetch of the group's offsets has had a response
	denied               // the coordinator has refused every fetch so far
	knowing              // the partitions from firstKnown on are the added ones
	// guessing follows if the group had commits before this member subscribed.
	// A partition without one was then probably added while no member was
	// running.
	guessing
)

// An offsetKind says which offsets the group is known to have for a topic. Each
// kind but the first lets a new member tell which partitions were added.
type offsetKind int

const (
	noOffsets offsetKind = iota
	tags                 // only stored starts, or older members' markers; see tagPrefix
	commits              // the application's progress
)

// checked reports whether the group's offsets of the topic have been read.
func (t *topic) checked() bool { return t.state == knowing || t.state == guessing }

// firstAdded returns the first partition that starts at its first offset.
func (t *topic) firstAdded() int32 {
	if t.state == guessing {
		return 0
	}
	return t.firstKnown
}

func (t *topic) isAdded(partition int32) bool { return partition >= t.firstAdded() }

// skipsNothing reports whether a partition's start is its first offset. Only
// such a start may be stored for another member, which may be reading a
// backlog.
func (t *topic) skipsNothing(partition int32) bool {
	return t.isAdded(partition) && !t.resolved[partition].override
}

// isGuess reports whether only the group's other offsets suggest that a
// partition was added.
func (t *topic) isGuess(partition int32) bool { return t.state == guessing && partition < t.firstSeen }

// unstored returns the partitions that have no offset.
func (t *topic) unstored() (parts []strategy.TopicPartition) {
	for n := range t.Partitions {
		if !t.hasOffset[n] {
			parts = append(parts, strategy.TopicPartition{Topic: t.Name, Partition: n})
		}
	}
	return parts
}
