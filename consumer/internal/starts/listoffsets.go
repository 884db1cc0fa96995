package starts

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// ListOffsets retries, because leaders move routinely and a failed OnAssign
// ends Run. It stops soon, because the other added partitions wait meanwhile.
const (
	listAttempts = 5
	listBackoff  = 150 * time.Millisecond // doubles, up to a second
	listTimeout  = 10 * time.Second       // an attempt uses up at most half of it
	// listLimit bounds a whole call, including its searches by time.
	listLimit = listTimeout + transport.SearchTimeout
)

// ListOffsets implements [callbacks.Assignment.ListOffsets]. It changes no
// start. It returns the offsets that it has found, even if others have failed.
func (t *Tracker) ListOffsets(
	ctx context.Context, parts []strategy.TopicPartition, at callbacks.Start,
) (map[strategy.TopicPartition]int64, error) {
	lookups := map[strategy.TopicPartition]*lookup{}
	for _, p := range parts {
		lookups[p] = &lookup{at: p, timestamp: fetch.Timestamp(at), err: sarama.ErrLeaderNotAvailable}
	}
	t.askRepeatedly(ctx, lookups, slices.Clone(parts))

	found := map[strategy.TopicPartition]int64{}
	var errs []error
	for _, p := range parts {
		err := lookups[p].err
		if err == nil {
			found[p] = lookups[p].offset
			continue
		}
		// Keep both: why the retries ended, and why they were needed.
		if cause := context.Cause(ctx); cause != nil && !errors.Is(err, cause) {
			err = fmt.Errorf("%w; before that: %w", cause, err)
		}
		errs = append(errs, &callbacks.PartitionError{Op: "list the offset of", Partition: p, Err: err})
	}
	return found, errors.Join(errs...)
}

// askRepeatedly is like askLeaders, but follows leaders that have moved.
// Between attempts it backs off and refreshes the metadata. It gives up after
// listAttempts or listTimeout, and never retries an error that would only
// recur. It modifies the list of open partitions.
func (t *Tracker) askRepeatedly(
	ctx context.Context, lookups map[strategy.TopicPartition]*lookup, open []strategy.TopicPartition,
) {
	limit := listLimit
	if deadline, ok := ctx.Deadline(); ok { // OnAssign needs time to go on without the offsets
		limit = min(limit, max(listTimeout, time.Until(deadline).Round(time.Second)*3/4))
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, conn.Silence(limit))
	defer cancel()

	isSettled := func(p strategy.TopicPartition) bool {
		err := lookups[p].err
		return err == nil || transport.Lasts(err) || transport.KindOf(err) == transport.LoginRefused
	}
	isBehind := func(p strategy.TopicPartition) bool { return errors.Is(lookups[p].err, sarama.ErrUnknownLeaderEpoch) }

	left := listTimeout
	for attempt := 1; left > 0 && ctx.Err() == nil; attempt++ {
		for _, p := range open {
			lookups[p].leaderEpoch = t.expectedEpoch(lookups[p])
		}
		timeout := min(left, listTimeout/2)
		began := time.Now()
		t.askLeaders(ctx, lookups, open, timeout)
		left -= min(time.Since(began), timeout) // a slow search must leave time to retry other partitions

		// A broker that does not know the leader epoch yet is catching up with
		// an election. Only the time limits its retries.
		open = slices.DeleteFunc(open, isSettled)
		if len(open) == 0 || attempt >= listAttempts && !slices.ContainsFunc(open, isBehind) {
			return
		}

		began = time.Now()
		refreshing, stop := context.WithTimeout(ctx, left)
		if wait.Sleep(refreshing, wait.Backoff(listBackoff, time.Second, attempt)) {
			t.opts.Topics.RefreshLeaders(refreshing, open)
		}
		stop()
		left -= time.Since(began)
	}
}

// expectedEpoch returns the leader epoch for a lookup's next request, or -1.
// The epoch keeps a broker that has missed an election from reporting an old
// offset. A broker that has fenced it knows more than the metadata, and needs
// no check.
func (t *Tracker) expectedEpoch(l *lookup) int32 {
	metadata := t.opts.Topics.Responses().Topic(l.at.Topic)
	if metadata == nil {
		return -1
	}
	p := metadata.Partition(l.at.Partition)
	if p == nil || errors.Is(l.err, sarama.ErrFencedLeaderEpoch) && p.LeaderEpoch <= l.leaderEpoch {
		return -1
	}
	return p.LeaderEpoch
}
