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
	"github.com/assignkit/assignkit/consumer/internal/saramahost/session"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

func (d *Sessions) commitAtIntervals() {
	ctx := d.member.Shutdown.Handlers
	for wait.Sleep(ctx, d.member.CommitInterval) {
		d.mu.Lock()
		s := d.session
		d.mu.Unlock()
		if s != nil && !s.cleanedUp.Load() {
			d.commit(ctx, s.claimed(), never)
		}
	}
}

// commitOnRequest commits for the handler. Sarama makes one attempt. This
// method also rides out a move of the coordinator, unless commits are failing
// anyway, or it has taken as long as that attempt may.
func (d *Sessions) commitOnRequest(ctx context.Context, feeds []*feed) {
	if d.commitsFailing.Load() {
		d.commit(ctx, feeds, never)
		return
	}
	end := time.Now().Add(d.opts.Config.Net.ReadTimeout)
	d.commit(ctx, feeds, func(err error) bool {
		return time.Now().Before(end) && (isSilent(err) || errors.Is(err, sarama.ErrNetworkException))
	})
}

// commitFinally commits before partitions are released. As in Sarama, it repeats
// a failed attempt.
func (d *Sessions) commitFinally(ctx context.Context, feeds []*feed) {
	d.commit(ctx, feeds, func(err error) bool { return !errors.Is(err, callbacks.ErrNotOwned) })
}

// finalCommitTime limits a session's last commit. It allows for at least one
// request, however short the rebalance timeout is.
func (d *Sessions) finalCommitTime() time.Duration {
	return max(d.member.RevokeTimeout, d.opts.Config.Net.ReadTimeout)
}

func never(error) bool { return false }

// commit commits dirty marks, and retries up to Offsets.Retry.Max times for the
// errors that retriable accepts. It reports the last attempt's failures.
func (d *Sessions) commit(ctx context.Context, feeds []*feed, retriable func(error) bool) {
	failed := d.attempt(ctx, feeds)
	retries := d.opts.Config.Consumer.Offsets.Retry.Max
	for n := range retries {
		if !slices.ContainsFunc(slices.Collect(maps.Values(failed)), retriable) {
			break
		}
		waited := wait.Sleep(ctx, metadataBackoff(d.opts.Config, n, retries))
		if !waited {
			break
		}
		failed = d.attempt(ctx, feeds)
	}

	d.commitsFailing.Store(len(failed) > 0)
	if len(failed) > 0 {
		d.commitFailed.Store(true)
	}
	for _, p := range slices.SortedFunc(maps.Keys(failed), strategy.TopicPartition.Compare) {
		if err := failed[p]; !isSilent(err) { // the member has logged it
			d.opts.Send(partitionError(p, d.commitError(err)))
		}
	}
}

// attempt commits dirty marks once. If a seek has invalidated the request before
// it was sent, attempt makes a new one.
func (d *Sessions) attempt(ctx context.Context, feeds []*feed) commit.Failures {
	var dirty []*feed
	var shared []*session.Feed
	for _, f := range feeds {
		if f.Marked().Dirty {
			dirty = append(dirty, f)
			shared = append(shared, f.Feed)
		}
	}

	failed := d.member.Commit(ctx, shared)
	for slices.ContainsFunc(slices.Collect(maps.Values(failed)), isSeeked) {
		failed = d.member.Commit(ctx, shared)
	}

	for _, f := range dirty {
		d.noteCommit(f, failed[f.At] == nil && ctx.Err() == nil)
	}
	return failed
}

func isSeeked(err error) bool { return errors.Is(err, partition.ErrSeeked) }

// noteCommit records that the application has tried to commit a feed's mark.
func (d *Sessions) noteCommit(f *feed, stored bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f.Lock()
	defer f.Unlock()
	if f.Mark.Offset >= 0 {
		d.committing[f.At.Topic] = true
	}
	f.replaced = f.replaced || stored
	if stored && f.marker != nil { // after a truncation, the commit may be from before it
		f.truncatedAt = none
	}
}
