package starts

import (
	"context"
	"errors"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/topics"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A member that shuts down may be the only one that saw partitions being added,
// so it stores their starts. A start must not replace an offset. The member
// therefore first ensures that no other member can commit the partition, and
// then checks that the partition has no offset.

// departureTimeout limits each request that shutdown makes to store starts.
const departureTimeout = 2 * time.Second

// A Reserve function returns the partitions whose offsets only this member can
// commit now. Its second result reports whether a later call may return more
// partitions.
type Reserve func(context.Context, []strategy.TopicPartition) (reserved []strategy.TopicPartition, again bool)

// StoreBeforeLeaving refreshes the metadata one last time, and stores the
// starts of the added partitions that it can reserve.
func (t *Tracker) StoreBeforeLeaving(ctx context.Context, reserve Reserve) {
	refreshing, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	err := t.opts.Topics.RefreshOnce(refreshing)
	if err != nil && ctx.Err() == nil {
		t.opts.Log.Warn("the last metadata refresh failed; the next member may skip records of new topics",
			"error", err)
	}
	_, err = t.fetchUnstored(ctx)
	t.lookUp(ctx, t.unstoredAdded(), departureTimeout)
	for n := 1; err == nil && len(t.unstoredAdded()) > 0; n++ {
		reserved, again := reserve(ctx, t.unstoredAdded())
		err = t.storeVacant(ctx, t.opts.Commit, reserved)
		if errors.Is(err, wire.UnknownMemberID) { // the generation has changed
			err = nil
		}
		if !again || !wait.Sleep(ctx, wait.Backoff(20*time.Millisecond, time.Second/4, n)) {
			return
		}
	}
}

// StoreAfterLeaving stores the starts that StoreBeforeLeaving could not. The
// coordinator accepts this commit only if the group is empty. A failure is
// logged, unless the topic's other offsets will lead to the same start.
func (t *Tracker) StoreAfterLeaving(ctx context.Context) {
	if !t.Active() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	t.abandonCommits()
	t.lookUp(ctx, t.unstoredAdded(), departureTimeout/2)
	err := t.storeVacant(ctx, t.opts.Group.CommitOutside, t.unstoredAdded())
	atRisk := t.filter(t.unstoredAdded(), func(s *topic, _ strategy.TopicPartition) bool {
		return !s.recorded()
	})
	if len(atRisk) > 0 {
		t.warnUnstored(atRisk, err)
	}
}

// abandonCommits forgets the commits that the member can no longer send.
func (t *Tracker) abandonCommits() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.topics {
		clear(s.storing)
	}
}

// storeVacant stores the starts of those partitions that still have no offset.
func (t *Tracker) storeVacant(ctx context.Context, commit CommitFunc, parts []strategy.TopicPartition) error {
	f, err := t.fetchUnstored(ctx)
	if err != nil {
		return err
	}
	return t.store(ctx, commit, f.vacantOf(parts))
}

// fetchUnstored finds out which added partitions have got an offset by now.
func (t *Tracker) fetchUnstored(ctx context.Context) (fetched, error) {
	ctx, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	return t.fetch(ctx, topics.NamesOf(t.unstoredAdded()))
}

// unstoredAdded returns the added partitions that have no offset. It leaves
// guesses to the next owner, which warns of them.
func (t *Tracker) unstoredAdded() (parts []strategy.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, name := range t.opts.Topics.Subscribed() {
		s := t.topicLocked(name)
		for _, p := range s.unstored(s.firstKnown) {
			if !s.isGuess(p.Partition) {
				parts = append(parts, p)
			}
		}
	}
	return parts
}
