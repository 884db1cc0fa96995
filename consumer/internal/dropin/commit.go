package dropin

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/commit"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

func (d *Sessions) commitAtIntervals() {
	ctx := d.member.Shutdown.Handlers
	for wait.Sleep(ctx, d.member.CommitInterval) {
		d.mu.Lock()
		feeds := slices.Collect(maps.Values(d.feeds))
		d.mu.Unlock()
		d.commit(ctx, feeds, never)
	}
}

// commitOnRequest commits for the handler. Sarama makes one attempt. This
// method also rides out a move of the coordinator, unless commits are failing
// anyway.
func (d *Sessions) commitOnRequest(ctx context.Context, feeds []*feed) {
	if d.commitsFailing.Load() {
		d.commit(ctx, feeds, never)
		return
	}
	d.commit(ctx, feeds, func(err error) bool { return isSilent(err) || errors.Is(err, sarama.ErrNetworkException) })
}

// commitFinally commits before partitions are released. As in Sarama, it repeats
// a failed attempt.
func (d *Sessions) commitFinally(ctx context.Context, feeds []*feed) {
	d.commit(ctx, feeds, func(err error) bool { return !errors.Is(err, callbacks.ErrNotOwned) })
}

func never(error) bool { return false }

// commit commits dirty marks, and retries up to Offsets.Retry.Max times for the
// errors that retriable accepts. It reports the last attempt's failures.
func (d *Sessions) commit(ctx context.Context, feeds []*feed, retriable func(error) bool) {
	failed := d.attempt(ctx, feeds)
	for n := range d.opts.Config.Consumer.Offsets.Retry.Max {
		if !slices.ContainsFunc(slices.Collect(maps.Values(failed)), retriable) {
			break
		}
		waited := wait.Sleep(ctx, d.commitBackoff(n))
		if !waited {
			break
		}
		failed = d.attempt(ctx, feeds)
	}
	d.commitsFailing.Store(len(failed) > 0)
	for _, p := range slices.SortedFunc(maps.Keys(failed), strategy.TopicPartition.Compare) {
		if err := failed[p]; !isSilent(err) { // the member has logged it
			d.opts.Send(partitionError(p, commitError(err)))
		}
	}
}

func (d *Sessions) commitBackoff(retries int) time.Duration {
	config := d.opts.Config
	if backoff := config.Metadata.Retry.BackoffFunc; backoff != nil {
		return backoff(retries, config.Consumer.Offsets.Retry.Max)
	}
	return config.Metadata.Retry.Backoff
}

// attempt commits dirty marks once. If a seek has invalidated the request before
// it was sent, attempt makes a new one.
func (d *Sessions) attempt(ctx context.Context, feeds []*feed) commit.Failures {
	var dirty []*session.Feed
	for _, f := range feeds {
		if mark := f.Marked(); mark.Dirty {
			dirty = append(dirty, f.Feed)
		}
	}
	for {
		failed := d.member.Commit(ctx, dirty)
		if !slices.ContainsFunc(slices.Collect(maps.Values(failed)), isSeeked) {
			d.noteCommitted(dirty)
			return failed
		}
	}
}

func isSeeked(err error) bool { return errors.Is(err, partition.ErrSeeked) }

// noteCommitted records that the application commits offsets of the feeds'
// topics.
func (d *Sessions) noteCommitted(feeds []*session.Feed) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, f := range feeds {
		if f.Marked().Offset >= 0 {
			d.committing[f.At.Topic] = true
		}
	}
}
