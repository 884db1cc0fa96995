// Package commit commits offsets. A [Committer] does so for a group member,
// through its event loop. [Standalone] does so for a reader outside the group.
//
// A member's commits follow these rules:
//
//  1. An automatic commit has the processed offsets that have changed, or whose
//     commit has failed. The last commit of a partition is always sent.
//  2. The application's commit is refused if it chose the offset before a seek.
//  3. Only the first commit after a seek or a reset may lower an offset. It is
//     called a rewind. If it fails, the next commit takes its place.
//  4. Rewinds go in a request of their own, with commits that amend metadata.
//     The other request renews none of their partitions, as it could arrive
//     late and undo them.
//
// A member also commits unchanged offsets again; see [Renewer]. Package
// offsetrule has the rules for those renewals, and
// docs/consume/manage-offsets.md lists the cases.
package commit

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/partition"
	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/strategy"
)

// ErrPending is the error with which the readiness check fails while a commit
// gets no response.
var ErrPending = errors.New("consumer: a commit has had no response")

// Offsets maps partitions to the offsets that the application commits.
type Offsets = map[strategy.TopicPartition]callbacks.Offset

// Failures say why partitions were not committed.
type Failures map[strategy.TopicPartition]error

// Err returns a [*callbacks.CommitError], or nil if nothing failed.
func (f Failures) Err() error {
	if len(f) == 0 {
		return nil
	}
	return &callbacks.CommitError{Failed: f}
}

// A Result describes a finished commit. It has the same fields as
// consumer.CommitReturned.
type Result struct {
	Context   context.Context
	Offsets   map[strategy.TopicPartition]callbacks.Offset
	Automatic bool
	Began     time.Time
	Took      time.Duration
	Err       error
}

// A Reporter reports the results of commits. Its functions must not block.
type Reporter struct {
	Problems *readiness.Problems
	// StalledAfter is how long a commit may wait before the readiness check
	// fails.
	StalledAfter time.Duration

	Returned func(Result)
	// Failed reports the failure of an automatic commit, which has no caller to
	// return an error to.
	Failed func(*callbacks.CommitError)
}

// timed starts timing a manual commit, and returns the function that reports
// its result.
func (r *Reporter) timed(ctx context.Context, offsets Offsets) func(error) {
	return r.start(Result{Context: ctx, Offsets: maps.Clone(offsets)}) // the caller may reuse its map
}

// timedAuto is like timed, for an automatic commit.
func (r *Reporter) timedAuto(list []wire.Offset) func(error) {
	offsets := make(Offsets, len(list))
	for _, o := range list {
		offsets[o.TopicPartition] = callbacks.Offset{Offset: o.Offset}
	}
	return r.start(Result{Context: context.Background(), Offsets: offsets, Automatic: true})
}

func (r *Reporter) start(result Result) func(error) {
	result.Began = time.Now()
	return func(err error) {
		if len(result.Offsets) > 0 {
			result.Took, result.Err = time.Since(result.Began), err
			r.Returned(result)
		}
	}
}

// pending tracks an in-flight commit until the returned function is called.
func (r *Reporter) pending() (responded func()) {
	return r.Problems.During(r.StalledAfter, fmt.Errorf("%w for %v", ErrPending, r.StalledAfter))
}

// A failureOf value identifies the readiness error that is recorded when a
// partition's commit fails.
type failureOf strategy.TopicPartition

// responded sets or clears a partition's readiness error, based on the commit's
// error code. It ignores ownership errors, and errors that apply only to this
// one commit.
func (r *Reporter) responded(p strategy.TopicPartition, code wire.Code, err error) {
	if code == wire.None {
		r.Forget(p)
	} else if code != wire.UnknownMemberID && !errors.Is(err, sarama.ErrOffsetMetadataTooLarge) {
		r.Problems.Set(failureOf(p), 0, fmt.Errorf("consumer: committing %s failed: %w", partition.Name(p), err))
	}
}

// Forget clears the readiness problem left by a partition's failed commit.
func (r *Reporter) Forget(p strategy.TopicPartition) { r.Problems.Clear(failureOf(p)) }
