package starts

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// tagPrefix begins the commit metadata of a stored start. The number of the
// topic's first added partition follows. Earlier releases wrote the same text
// with offset -1, as a marker. The format must stay compatible.
const tagPrefix = "assignkit:first-added="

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
func Stored(p strategy.TopicPartition, o groupclient.Offset) (Start, bool) {
	firstAdded, ok := parseTag(o.Metadata)
	if !ok {
		return Start{}, false
	}
	return position{offset: o.Offset, epoch: o.LeaderEpoch, added: p.Partition >= firstAdded}.start(), true
}

// A fetched holds the group's offsets of whole topics.
type fetched struct {
	offsets map[strategy.TopicPartition]groupclient.Offset // without markers
	refused map[strategy.TopicPartition]error
	vacant  map[strategy.TopicPartition]bool // partitions that certainly have no offset
}

// fetch fetches the group's offsets of the topics, and notes what they show.
func (t *Tracker) fetch(ctx context.Context, names []string) (fetched, error) {
	var parts []strategy.TopicPartition
	asked := map[string]*topic{}
	t.mu.Lock()
	for _, name := range names {
		asked[name] = t.topicLocked(name)
		for n := range asked[name].Partitions {
			parts = append(parts, strategy.TopicPartition{Topic: name, Partition: n})
		}
	}
	t.mu.Unlock()
	offsets, err := t.opts.Group.Stored(ctx, parts)
	refused, err := groupclient.SplitRefusal(err)
	if err != nil {
		return fetched{}, err
	}
	f := fetched{offsets, refused, map[strategy.TopicPartition]bool{}}
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, tp := range strategy.ByTopic(parts) {
		t.noteLocked(asked[tp.Topic], tp, f)
	}
	return f, nil
}

// noteLocked updates a topic's state from the group's offsets, and completes f.
func (t *Tracker) noteLocked(s *topic, tp strategy.TopicPartitions, f fetched) {
	answered := false
	for _, n := range tp.Partitions {
		p := strategy.TopicPartition{Topic: tp.Topic, Partition: n}
		if why := f.refused[p]; why != nil {
			s.committed = s.committed || errors.Is(why, sarama.ErrUnstableOffsetCommit)
			continue
		}
		answered = true
		o, found := f.offsets[p]
		firstAdded, tagged := parseTag(o.Metadata)
		if tagged {
			s.tagged = true
			s.firstKnown = min(s.firstKnown, firstAdded)
		}
		s.stored[n] = found && o.Offset >= 0
		if !s.stored[n] {
			f.vacant[p] = true
			delete(f.offsets, p)
		} else if !tagged {
			s.committed = true
			delete(s.resolved, n)
		}
	}
	if answered && !s.checked {
		s.checked = true
		// A timestamp selects the right records of an added partition too.
		s.guessing = s.committed && t.opts.Start.From != callbacks.FromTimestamp && !t.opts.LikeSarama
	}
}

// store commits those resolved starts of the partitions that are to be stored.
// Kafka has no conditional commit, so the caller must just have found the
// partitions vacant. If ctx ends first, the commit goes on.
func (t *Tracker) store(ctx context.Context, commit CommitFunc, parts []strategy.TopicPartition) error {
	offsets, states := t.beginStoring(parts)
	if len(offsets) == 0 {
		return nil
	}
	done := make(chan error, 1)
	go func() {
		codes, err := commit(context.WithoutCancel(ctx), offsets)
		t.mu.Lock()
		defer t.mu.Unlock()
		for i, o := range offsets {
			delete(states[i].storing, o.Partition)
		}
		for i, code := range codes {
			if code == wire.None {
				states[i].tagged = true
				states[i].stored[offsets[i].Partition] = true
			} else {
				err = fmt.Errorf("%s-%d: %w", offsets[i].Topic, offsets[i].Partition, code)
			}
		}
		done <- err
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// beginStoring returns the offsets for store, each with its topic's state.
func (t *Tracker) beginStoring(parts []strategy.TopicPartition) (offsets []wire.Offset, states []*topic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range parts {
		s := t.topicLocked(p.Topic)
		at, ok := s.start(p.Partition)
		busy := s.storing[p.Partition] || t.delivering[p]
		if !ok || busy || s.stored[p.Partition] || !t.storesLocked(s, p.Partition) {
			continue
		}
		s.storing[p.Partition] = true
		states = append(states, s)
		offsets = append(offsets, wire.Offset{
			TopicPartition: p, TopicID: s.ID, Offset: at.offset, LeaderEpoch: at.epoch,
			Metadata: tagPrefix + strconv.Itoa(int(s.firstAdded())),
		})
	}
	return offsets, states
}

// storeOwned is like store, for owned partitions. It logs a refusal, unless the
// member has lost the partitions. It also waits for the commits of concurrent
// calls, which would fail once the caller has given the partitions up.
func (t *Tracker) storeOwned(ctx context.Context, parts []strategy.TopicPartition) {
	err := t.store(ctx, t.opts.Commit, parts)
	for _, p := range parts {
		t.awaitStored(ctx, p)
	}
	if code, refused := errors.AsType[wire.Code](err); refused && code != wire.UnknownMemberID {
		t.warnUnstored(parts, err)
	}
}

func (t *Tracker) warnUnstored(parts []strategy.TopicPartition, err error) {
	t.refusals.Warn(t.opts.Log, "storing start offsets failed; the next owner may skip records",
		"topics", topics.NamesOf(parts), "error", err)
}
