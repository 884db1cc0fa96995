package topics

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// A member that shuts down may be the only member that saw partitions being
// added. It records them with markers, which are commits of offset -1 (see
// added.go). A marker must not overwrite a real offset, but Kafka has no
// conditional commit. The member therefore first ensures that no other member
// can commit the partition. It then checks that the partition has no offset.

// departureTimeout limits each request that shutdown makes to record added
// partitions.
const departureTimeout = 2 * time.Second

// A Reserve function returns the partitions whose offsets only this member can
// commit now. Its second result reports whether a later call may return more
// partitions.
type Reserve func(context.Context, []strategy.TopicPartition) (reserved []strategy.TopicPartition, again bool)

// UsesBaselines reports whether the watcher must track partitions that are
// added to a topic. Such partitions are read from their beginning, so tracking
// is needed only if the configured start position is different.
func (w *Watcher) UsesBaselines() bool { return w.opts.Start.From != callbacks.FromEarliest }

// MarkBeforeLeaving refreshes the metadata one last time. It then records added
// partitions in commit metadata, unless a new member could infer them from the
// group's offsets.
func (w *Watcher) MarkBeforeLeaving(ctx context.Context, reserve Reserve) {
	refreshing, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	if _, err := w.refresh(refreshing, true); err != nil && ctx.Err() == nil {
		w.opts.Log.Warn("the last metadata refresh failed; the next member may skip records of new topics",
			"error", err)
	}
	parts, err := w.vacantUnsaved(ctx)
	for n := 1; err == nil && len(parts) > 0; n++ {
		reserved, again := reserve(ctx, parts)
		if !again && len(reserved) == 0 {
			return
		}
		if parts, err = w.vacantUnsaved(ctx); err == nil && len(reserved) > 0 {
			err = w.writeMarkers(ctx, w.opts.Commit, slices.DeleteFunc(parts, func(p strategy.TopicPartition) bool {
				_, ok := slices.BinarySearchFunc(reserved, p, strategy.TopicPartition.Compare)
				return !ok
			}))
			if errors.Is(err, wire.UnknownMemberID) { // the generation has changed
				err = nil
			}
			parts = w.unsaved()
		}
		if !again || len(parts) == 0 || !wait.Sleep(ctx, wait.Backoff(20*time.Millisecond, time.Second/4, n)) {
			return
		}
	}
}

// MarkAfterLeaving records the added partitions that MarkBeforeLeaving could
// not record. It logs the topics for which this fails. The coordinator accepts
// this commit only if the group is empty.
func (w *Watcher) MarkAfterLeaving(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	parts, err := w.vacantUnsaved(ctx)
	if err == nil {
		err = w.writeMarkers(ctx, w.opts.Group.CommitOutside, parts)
	}
	if parts = w.unsaved(); len(parts) > 0 {
		w.warnUnmarked(topicsOf(parts), err)
	}
}

// vacantUnsaved calls [Watcher.unsaved], and keeps only the partitions for
// which the group has committed nothing.
func (w *Watcher) vacantUnsaved(ctx context.Context) ([]strategy.TopicPartition, error) {
	ctx, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	vacant, err := w.readMarkers(ctx, topicsOf(w.unsaved()))
	return slices.DeleteFunc(w.unsaved(), func(p strategy.TopicPartition) bool { return !vacant[p] }), err
}

// unsaved returns the added partitions that a new member would mistake for
// their topic's original partitions.
func (w *Watcher) unsaved() (parts []strategy.TopicPartition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, name := range w.subscribedLocked() {
		b, ok := w.baselines[name]
		for p := b.firstAdded; ok && !b.saved && p < w.known[name].Partitions; p++ {
			parts = append(parts, strategy.TopicPartition{Topic: name, Partition: p})
		}
	}
	return parts
}
