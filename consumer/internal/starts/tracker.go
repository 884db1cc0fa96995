package starts

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/loglimit"
	"github.com/assignkit/assignkit/strategy"
)

// A CommitFunc commits offsets, and returns a Kafka error code for each offset.
type CommitFunc func(context.Context, []wire.Offset) ([]wire.Code, error)

// Options configure a [Tracker].
type Options struct {
	Start  callbacks.Start
	Manual bool // the application decides whether offsets are committed
	// Transactional means that transactions take the place of automatic
	// commits. A start that the application sets is then stored as a commit.
	Transactional bool
	// NoGuessing counts a partition as added only if a member saw it appear.
	NoGuessing bool
	// ReaderFindsEnd leaves the lookup of a log's end to the reader, which then
	// calls [Tracker.Began].
	ReaderFindsEnd bool
	// NoLeaderEpochs stores starts without a leader epoch, which Sarama would
	// repeat in all its commits.
	NoLeaderEpochs bool

	Sarama *sarama.Config
	Topics *topics.Watcher
	Group  *groupclient.Client
	Guard  *commitguard.Guard
	Log    *slog.Logger

	// Commit commits the starts of partitions that the member owns, or that a
	// [Reserve] function has returned. It returns when the member ends, at the
	// latest.
	Commit CommitFunc
	// Failed reports the starts that the coordinator has refused.
	Failed func(map[strategy.TopicPartition]error)
	// Stored reports a start that the member has stored, or has found stored.
	// It must not call the tracker.
	Stored func(strategy.TopicPartition)
	// Waiting reports whether the member waits for other members to store
	// starts.
	Waiting func() bool
	// Sender returns the member's identity, and whether it may commit now.
	Sender func() (groupclient.Sender, bool)
	// Names formats partitions for the log.
	Names func([]strategy.TopicPartitions) string
	// Owned returns the member's partitions.
	Owned func() []strategy.TopicPartitions
}

// A Tracker resolves and stores the starts of a member's partitions. It is safe
// for concurrent use. It takes the topic watcher's lock while it holds its own.
//
// A start is where a partition without a committed offset begins. A partition
// is added if it appeared after the group subscribed. It then begins at its
// first offset, whatever the configured start, so that none of its records is
// skipped.
type Tracker struct {
	opts     Options
	failures loglimit.Limit

	mu           sync.Mutex
	topics       map[string]*topic
	lastUnstored unstoredSince // see [Tracker.overdue]
}

// New returns a tracker, without sending a request.
func New(opts Options) *Tracker {
	return &Tracker{opts: opts, topics: map[string]*topic{}}
}

// Active reports whether starts must be stored. The earliest record is the same
// start for every member, and for added partitions too.
func (t *Tracker) Active() bool { return t.opts.Start.From != callbacks.FromEarliest }

// mayGuess reports whether commits can make other partitions count as added. A
// timestamp selects the right records of an added partition too.
func (t *Tracker) mayGuess() bool {
	return t.Active() && t.opts.Start.From != callbacks.FromTimestamp && !t.opts.NoGuessing
}

// Default returns the unresolved start of a partition.
func (t *Tracker) Default(p strategy.TopicPartition) callbacks.Start {
	if !t.Active() {
		return t.opts.Start
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.topicLocked(p.Topic).isAdded(p.Partition) {
		return callbacks.Start{From: callbacks.FromEarliest}
	}
	return t.opts.Start
}

// topicLocked returns a topic's state, with its current metadata. A topic that
// is recreated or subscribed to again has a new baseline, and gets a new state:
// the old starts and offsets do not apply to it.
func (t *Tracker) topicLocked(name string) *topic {
	metadata, baseline := t.opts.Topics.Baseline(name)
	s := t.topics[name]
	if s == nil || s.baseline != baseline {
		// Without a baseline, no partition is known to be added.
		first := int32(math.MaxInt32)
		if baseline != nil {
			first = baseline.FirstAdded
		}
		s = &topic{
			baseline: baseline, firstSeen: first, firstKnown: first,
			hasOffset: map[int32]bool{}, resolved: map[int32]position{}, written: map[int32]wire.Offset{},
		}
		t.topics[name] = s
	}
	s.Topic = metadata
	return s
}

// storesLocked reports whether a partition's start is to be stored. An
// application that commits by itself may never do so, and then expects the
// configured start after each restart. So its starts wait for a sign that it
// resumes. An added partition's does not, as a later member might not know that
// it was added.
func (t *Tracker) storesLocked(s *topic, partition int32) bool {
	return !t.opts.Manual || s.offsets == commits || s.resumes || s.isAdded(partition)
}

// leftToReader reports whether a partition's reader resolves its start. The
// caller must hold the lock.
func (t *Tracker) leftToReader(s *topic, p strategy.TopicPartition) bool {
	return t.opts.ReaderFindsEnd && t.opts.Start.From == callbacks.FromLatest && !s.isAdded(p.Partition)
}

// filter returns the partitions that keep accepts. It calls keep with the lock
// held. keep may change the topic's state.
func (t *Tracker) filter(
	parts []strategy.TopicPartition, keep func(s *topic, p strategy.TopicPartition) bool,
) (kept []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		if keep(t.topicLocked(p.Topic), p) {
			kept = append(kept, p)
		}
	}
	return kept
}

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
	// lastFetched has the group's offsets. It is replaced, and never changed.
	lastFetched map[strategy.TopicPartition]callbacks.Offset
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
