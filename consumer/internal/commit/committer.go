package commit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/offsetrule"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/shutdown"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

var errUnanswered = fmt.Errorf("the coordinator has not accepted the commit: %w", shutdown.ErrUnclean)

// A Loop is the part of the event loop that a [Committer] uses.
type Loop interface {
	// Post queues f for the loop, which may end without running it. It returns
	// false if the loop is closed.
	Post(f func()) bool
	// Call runs f on the loop. It returns an error if ctx or the loop ends
	// first.
	Call(ctx context.Context, f func() error) error
	// SendCommit commits offsets in the member's generation, and calls done
	// with an error code for each offset. SendCommit and done both run on the
	// event loop.
	SendCommit(offsets []wire.Offset, o wire.CommitOptions, done func([]wire.Code))
	// Owns reports whether the member may commit a partition. It runs on the
	// loop.
	Owns(strategy.TopicPartition) bool
	// Unanswered returns the number of commits that have had no response.
	Unanswered() int
}

// Transactions commits offsets in the member's place. Its methods must not
// block.
type Transactions interface {
	// Renew commits unchanged offsets again. They are those that the member has
	// seen, or -1.
	Renew([]wire.Offset)
	// CommitSeeks commits the positions that Seek has set for stopped
	// partitions.
	CommitSeeks([]wire.Offset)
}

// A Committer commits a member's offsets. It is safe for concurrent use.
type Committer struct {
	*Reporter
	// Set these before the first commit.
	Renewer      Renewer
	Transactions Transactions // nil unless they take the place of automatic commits

	loop    Loop
	table   *partition.Table
	replies pendingReplies
	last    lastCommits
}

// New returns a committer for the partitions of a table. Set manual if the
// application commits offsets itself.
func New(loop Loop, table *partition.Table, r *Reporter, s *shutdown.State, manual bool) *Committer {
	return &Committer{
		Reporter: r, Renewer: Renewer{schedule: offsetrule.NewSchedule(time.Now())}, loop: loop, table: table,
		last: lastCommits{shutdown: s, manual: manual},
	}
}

// Commit commits the application's offsets, and waits for the response.
func (c *Committer) Commit(ctx context.Context, offsets Offsets) error {
	return c.CommitInEpochs(ctx, offsets, c.table.Epochs(offsets))
}

// CommitInEpochs is like Commit, but rejects the offset of a partition that
// Seek has repositioned. The epochs parameter holds each partition's seek
// count, as the caller last saw it.
func (c *Committer) CommitInEpochs(ctx context.Context, offsets Offsets, epochs partition.Epochs) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	result := make(chan error, 1)
	c.table.TrustCommits()
	c.request(offsets, epochs, c.timed(ctx, offsets), func(err error) { result <- err })

	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// CommitAsync is like Commit, but does not wait. It calls done exactly once;
// done must not block.
func (c *Committer) CommitAsync(offsets Offsets, done func(error)) {
	c.table.TrustCommits()
	c.request(offsets, c.table.Epochs(offsets), c.timed(context.Background(), offsets), done)
}

// Overwrite is like CommitAsync, but for internal commits, which are not
// reported.
func (c *Committer) Overwrite(offsets Offsets, done func(error)) {
	c.request(offsets, c.table.Epochs(offsets), func(error) {}, done)
}

func (c *Committer) request(offsets Offsets, epochs partition.Epochs, report, done func(error)) {
	if len(offsets) == 0 {
		done(nil)
		return
	}

	offsets = maps.Clone(offsets) // the caller may reuse its map
	reply := c.replies.add(func(err error) {
		report(err)
		done(err)
	})

	c.loop.Post(func() {
		list, refused := c.table.Admit(offsets, epochs)
		c.send(list, nil, func(failed Failures) {
			maps.Copy(failed, refused)
			reply(failed.Err())
		})
	})
}

// Auto commits the offsets that the workers have processed since their last
// commit. Call it on the event loop.
func (c *Committer) Auto() {
	c.sendAuto(c.table.Workers(), false, func(again bool) {
		if again {
			go c.loop.Post(c.Auto) // use a goroutine, because this code runs on the event loop
		}
	})
}

// Flush commits the offsets that stopped workers have processed. It waits until
// this commit and the workers' earlier commits complete, or until ctx ends.
// Cancelling ctx does not cancel the commit.
func (c *Committer) Flush(ctx context.Context, workers []*partition.Worker) {
	if c.Transactions != nil {
		c.Transactions.CommitSeeks(c.table.Seeks(workers))
	}

	result := make(chan bool, 1)
	send := func() { c.sendAuto(workers, true, func(again bool) { result <- again }) }
	for again := true; again && c.loop.Post(send); {
		select {
		case again = <-result:
		case <-ctx.Done():
			return
		}
	}
}

// SeekLost reports that the position set by a seek cannot be committed.
func (c *Committer) SeekLost(p strategy.TopicPartition, err error) {
	c.ReportFailures(Failures{p: err})
	c.last.failed(partition.Commit{Offset: wire.Offset{TopicPartition: p, Offset: math.MaxInt64}, Rewind: true}, err)
}

// StartsLost reports starts that the member could not store before it gave
// their partitions up. A failed commit keeps its error, which no stored start
// mends.
func (c *Committer) StartsLost(failed Failures) {
	c.ReportFailures(failed)
	for p, err := range failed {
		start := wire.Offset{TopicPartition: p, Offset: partition.NoOffset}
		c.last.note(start, err, func(previous lastCommit, same bool) bool { return same || previous.err != nil })
	}
}

// StartStored takes back the error of StartsLost, whichever is called first.
// Shutdown stores starts beside its revocations and after them, so it may still
// store one that a revocation has given up.
func (c *Committer) StartStored(p strategy.TopicPartition) {
	c.Renewer.noteStart(p)
	start := wire.Offset{TopicPartition: p, Offset: partition.NoOffset}
	c.last.note(start, nil, func(_ lastCommit, same bool) bool { return !same })
}

// ReportFailures reports commit errors that are not returned to any caller. It
// omits lost partitions, because the application learns of them through OnLost.
func (c *Committer) ReportFailures(failed Failures) {
	reported := Failures{}
	for p, err := range failed {
		if err != callbacks.ErrNotOwned { //nolint:errorlint // a wrapped one has another cause
			reported[p] = err
		}
	}
	if len(reported) > 0 {
		c.Failed(&callbacks.CommitError{Failed: reported})
	}
}

// sendAuto sends the automatic commits that are due. If the broker rejects
// their metadata as too large, sendAuto shrinks the metadata and calls
// done(true) to request a retry.
func (c *Committer) sendAuto(workers []*partition.Worker, last bool, done func(again bool)) {
	list := c.table.Due(workers, last)
	report := c.timedAuto(offsetsOf(list))

	c.send(list, c.renewals(workers, last), func(failed Failures) {
		report(maps.Clone(failed).Err())
		again := false
		for _, o := range list {
			err := failed[o.TopicPartition]
			tooLarge := errors.Is(err, sarama.ErrOffsetMetadataTooLarge) ||
				errors.Is(err, sarama.ErrInvalidCommitOffsetSize)
			if tooLarge && c.table.ShrinkMetadata(o) {
				again = true
				delete(failed, o.TopicPartition)
			}
		}

		c.ReportFailures(failed)
		done(again)
	})
}

// send sends commits and renewals, and calls done when all have a response.
// Commits that must overwrite the stored offset go in a separate request. send
// runs on the event loop.
func (c *Committer) send(list []partition.Commit, renewals []wire.Offset, done func(Failures)) {
	var forward, back []partition.Commit
	overwritten := map[strategy.TopicPartition]bool{}
	for _, o := range list {
		if o.Rewind || o.Amend {
			back = append(back, o)
			overwritten[o.TopicPartition] = true
		} else {
			forward = append(forward, o)
		}
	}

	// A renewal in the other request could arrive late, and undo the commit.
	renewals = slices.DeleteFunc(renewals, func(o wire.Offset) bool { return overwritten[o.TopicPartition] })

	// The responses run on the event loop too, so these need no lock.
	failed := Failures{}
	waiting := len(list) + len(renewals)
	if waiting == 0 {
		done(failed)
	}

	for i, request := range [][]partition.Commit{forward, back} {
		offsets := offsetsOf(request)
		options := wire.CommitOptions{Rewind: i == 1, Explicit: len(request) > 0 && request[0].Worker == nil}
		if !options.Rewind {
			offsets = append(offsets, renewals...)
			options.Renewals = len(renewals)
		}
		if len(offsets) == 0 {
			continue
		}

		// Note the ownership now, as it may end before the response arrives.
		responded := c.pending()
		owned := make([]bool, len(request))
		for i, o := range request {
			owned[i] = c.loop.Owns(o.TopicPartition)
		}

		c.table.Sending(request)
		c.loop.SendCommit(offsets, options, func(codes []wire.Code) {
			responded()
			for i, commit := range request {
				err := memberError(codes[i])
				c.table.Settle(commit, err == nil, func() { c.responded(commit.TopicPartition, codes[i], err) })
				if err == nil {
					c.last.stored(commit)
					continue
				}
				failed[commit.TopicPartition] = err
				if owned[i] || commit.Worker != nil { // ignore partitions that the member did not own
					c.last.failed(commit, err)
				}
			}

			c.Renewer.report(codes[len(request):])
			waiting -= len(offsets)
			if waiting == 0 {
				done(failed)
			}
		})
	}
}

// Close fails all pending and future commits. Call it when the event loop has
// ended.
func (c *Committer) Close() { c.replies.close() }

func offsetsOf(list []partition.Commit) []wire.Offset {
	offsets := make([]wire.Offset, len(list))
	for i, o := range list {
		offsets[i] = o.Offset
	}
	return offsets
}

// memberError converts the error code for one partition of a member's commit to
// an error.
func memberError(code wire.Code) error {
	switch code {
	case wire.None:
		return nil
	case wire.UnknownMemberID:
		return callbacks.ErrNotOwned
	case wire.RequestTimedOut:
		return errUnanswered
	}
	return sarama.KError(code)
}

// pendingReplies ensures that each caller gets exactly one reply. The event
// loop normally sends it; after the loop ends, the close method does.
type pendingReplies struct {
	mu     sync.Mutex
	open   map[*func(error)]bool
	closed bool
}

// add registers a reply callback. The returned function runs the callback,
// unless the close method has already run it.
func (r *pendingReplies) add(reply func(error)) func(error) {
	r.mu.Lock()
	closed := r.closed
	if !closed {
		if r.open == nil {
			r.open = map[*func(error)]bool{}
		}
		r.open[&reply] = true
	}
	r.mu.Unlock()

	if closed {
		reply(shutdown.ErrNotRunning)
	}

	return func(err error) {
		r.mu.Lock()
		open := r.open[&reply]
		delete(r.open, &reply)
		r.mu.Unlock()
		if open {
			reply(err)
		}
	}
}

func (r *pendingReplies) close() {
	r.mu.Lock()
	open := r.open
	r.open, r.closed = nil, true
	r.mu.Unlock()
	for reply := range open {
		(*reply)(shutdown.ErrNotRunning)
	}
}
