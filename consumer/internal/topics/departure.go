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

// A member that shuts down may be the only one that knows about added
// partitions, so it commits markers for them. Kafka has no conditional commit.
// The member therefore first ensures that nobody else can commit a partition,
// and then checks that it has no offset.

// departureTimeout is how long shutdown waits for each request about markers.
const departureTimeout = 2 * time.Second

// A Reserve function returns the partitions whose offsets only this member can
// commit now. again reports whether a later call may return more.
type Reserve func(context.Context, []strategy.TopicPartition) (reserved []strategy.TopicPartition, again bool)

// UsesBaselines reports whether partitions that were added to a topic need a
// different start than the configured start.
func (w *Watcher) UsesBaselines() bool { return w.opts.Start.From != callbacks.FromEarliest }

// MarkBeforeLeaving refreshes the metadata once more, and commits markers for
// added partitions that the group's offsets do not reveal.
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

// MarkAfterLeaving commits the markers that MarkBeforeLeaving could not, and
// logs the topics that stay unmarked. The coordinator accepts this commit only
// if the group is empty.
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

// vacantUnsaved returns the unsaved partitions that have no marker or offset.
func (w *Watcher) vacantUnsaved(ctx context.Context) ([]strategy.TopicPartition, error) {
	ctx, cancel := context.WithTimeout(ctx, departureTimeout)
	defer cancel()
	vacant, err := w.readMarkers(ctx, topicsOf(w.unsaved()))
	return slices.DeleteFunc(w.unsaved(), func(p strategy.TopicPartition) bool { return !vacant[p] }), err
}

// unsaved returns the added partitions that a new member could not recognise as
// added.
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
