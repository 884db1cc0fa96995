package starts

import (
	"context"
	"errors"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commitguard"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// tagPrefix begins the commit metadata of a stored start. The number of the
// topic's first added partition follows. Older members write the same text
// with offset -1, as a marker. The format must stay compatible.
const tagPrefix = "assignkit:first-added="

// parseTag reports whether commit metadata is a tag, and returns its number.
func parseTag(metadata string) (firstAdded int32, ok bool) {
	number, ok := strings.CutPrefix(metadata, tagPrefix)
	if !ok {
		return 0, false
	}
	n, err := strconv.ParseUint(number, 10, 31)
	return int32(n), err == nil
}

// Stored returns the start that an offset of the group stands for. It returns
// false if the offset records the application's progress.
func Stored(o groupclient.Offset) (Start, bool) {
	_, tagged := parseTag(o.Metadata)
	return startAt(o.Offset, o.LeaderEpoch), tagged
}

// A fetched holds some of the group's offsets. Each partition that was asked
// for is in exactly one of the maps.
type fetched struct {
	after   commitguard.Moment // from before the request, so the response may lack any later commit
	offsets map[strategy.TopicPartition]groupclient.Offset
	refused map[strategy.TopicPartition]error
	lacking map[strategy.TopicPartition]bool // partitions that certainly have no offset to keep
}

// lackingOf returns those of parts that certainly have no offset to keep.
func (f fetched) lackingOf(parts []strategy.TopicPartition) (lacking []strategy.TopicPartition) {
	for _, p := range parts {
		if f.lacking[p] {
			lacking = append(lacking, p)
		}
	}
	return lacking
}

// fetch fetches the group's offsets of whole topics, and notes what they show.
func (t *Tracker) fetch(ctx context.Context, names []string) (fetched, error) {
	return t.fetchPartitions(ctx, t.partitionsOf(names))
}

func (t *Tracker) partitionsOf(names []string) (parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range names {
		for n := range t.topicLocked(name).Partitions {
			parts = append(parts, strategy.TopicPartition{Topic: name, Partition: n})
		}
	}
	return parts
}

// fetchPartitions is like fetch, for partitions that are grouped by topic.
func (t *Tracker) fetchPartitions(ctx context.Context, parts []strategy.TopicPartition) (fetched, error) {
	// Pick the topics' states before the request. If a topic is recreated
	// meanwhile, the response then does not apply to the new one.
	asked := map[string]*topic{}
	t.mu.Lock()
	for _, tp := range strategy.ByTopic(parts) {
		asked[tp.Topic] = t.topicLocked(tp.Topic)
	}
	t.mu.Unlock()

	after := t.opts.Guard.Now()
	offsets, err := t.opts.Group.Stored(ctx, parts)
	refused, err := groupclient.SplitRefusal(err)
	if err != nil {
		return fetched{}, err
	}

	f := fetched{after: after, offsets: offsets, refused: refused, lacking: map[strategy.TopicPartition]bool{}}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, tp := range strategy.ByTopic(parts) {
		s := asked[tp.Topic]
		// If the group had commits before this member subscribed, the member
		// guesses that the partitions without one were added. Only a topic's
		// first response decides that. Later commits may be those of members
		// that started together with this one.
		answered := s.note(tp, f, t.opts.Stored)
		if !answered || s.checked() {
			continue
		}
		s.state = knowing
		if s.offsets == commits && t.mayGuess() {
			s.state = guessing
		}
	}
	return f, nil
}

// note updates a topic's state from the group's offsets, and marks the
// partitions without an offset in result. It calls stored for each stored start
// that is new to the member. It returns false if the coordinator has refused
// all partitions.
func (t *topic) note(
	tp strategy.TopicPartitions, result fetched, stored func(strategy.TopicPartition),
) (answered bool) {
	offsets := map[strategy.TopicPartition]callbacks.Offset{}
	maps.Copy(offsets, t.lastFetched)
	t.lastFetched = offsets

	for _, number := range tp.Partitions {
		part := strategy.TopicPartition{Topic: tp.Topic, Partition: number}
		if why := result.refused[part]; why != nil {
			// An offset in an open transaction shows that the group commits.
			if errors.Is(why, sarama.ErrUnstableOffsetCommit) {
				t.offsets = commits
			}
			continue
		}
		answered = true

		// A tag marks a stored start, as opposed to the application's progress.
		offset, found := result.offsets[part]
		if found && offset.Offset >= 0 {
			offsets[part] = callbacks.Offset{Offset: offset.Offset}
		}
		firstAdded, tagged := parseTag(offset.Metadata)
		if tagged {
			t.offsets = max(t.offsets, tags)
			t.firstKnown = min(t.firstKnown, firstAdded)
		}

		// A start that the application has chosen replaces a stored one.
		outdated := tagged && t.resolved[number].override
		switch {
		case !found || offset.Offset < 0 || outdated:
			// A negative offset is only a marker, which a start may replace.
			delete(t.hasOffset, number)
			delete(result.offsets, part)
			result.lacking[part] = true
			if t.unstartedAt.IsZero() {
				t.unstartedAt = time.Now()
			}
		case tagged:
			if !t.hasOffset[number] {
				stored(part)
			}
			t.hasOffset[number] = true
			// With manual commits, an original partition's start is stored only
			// once the application has shown that it resumes from commits. So
			// the topic's other starts are to be stored too.
			t.resumes = t.resumes || number < firstAdded
			t.written[number] = wire.Offset{
				Offset: offset.Offset, LeaderEpoch: offset.LeaderEpoch, Metadata: offset.Metadata,
			}
		default:
			t.noteCommit(number)
		}
	}
	return answered
}

// noteCommit records the application's commit, which makes the partition's
// start obsolete.
func (t *topic) noteCommit(partition int32) {
	t.offsets = commits
	t.hasOffset[partition] = true
	delete(t.resolved, partition)
}

// Resumes records that the application wants to resume in a topic, although it
// may have committed nothing yet. With manual commits, the starts of original
// partitions are stored only after such a sign, or a commit.
func (t *Tracker) Resumes(name string) {
	if !t.Active() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(name)
	becomeDue := t.opts.Manual && !s.resumes && s.offsets != commits
	s.resumes = true
	if becomeDue {
		t.opts.Topics.RefreshSoon() // a refresh ends with Flush
	}
}

// FollowsOffset reports whether the group is known to have an offset for a lower
// partition of the same topic, which counts accepts. counts must take no lock.
// It also returns the topic's offsets as they were last fetched, in a map that
// must not be changed.
func (t *Tracker) FollowsOffset(
	p strategy.TopicPartition, counts func(partition int32) bool,
) (offsets map[strategy.TopicPartition]callbacks.Offset, follows bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(p.Topic)
	for partition, has := range s.hasOffset {
		if has && partition < p.Partition && counts(partition) {
			return s.lastFetched, true
		}
	}
	return nil, false
}

// Committed records an ordinary commit of the member.
func (t *Tracker) Committed(o wire.Offset) {
	if !t.Active() {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	s := t.topicLocked(o.Topic)
	if s.ID == o.TopicID { // otherwise the topic was recreated meanwhile
		s.noteCommit(o.Partition)
	}
}
