package resume

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// noticeTime is how long a group may read on before it notices an added
// partition. It must exceed Metadata.RefreshFrequency, 10 minutes by default. It
// also limits the records that a wrong guess delivers.
const noticeTime = time.Hour

// maxFirstOffset is the highest offset that the first record of an added
// partition can have. On Redpanda, each transaction begins with a control batch,
// which takes up an offset, and many may begin before one has written a record.
const maxFirstOffset = 64

// A Record is the result of a search by time. If the search has found no record,
// Offset is the log's end, and Time is zero.
type Record struct {
	Offset int64
	Time   time.Time
}

// A SearchFunc finds each partition's first record that is no older than since.
// It returns those that it has found even with an error. It must be safe for
// concurrent use.
type SearchFunc func(
	ctx context.Context, parts []strategy.TopicPartition, since time.Time,
) (map[strategy.TopicPartition]Record, error)

// Guess returns the partitions that seem to be added, with the offsets of their
// first records, and logs a warning about them. Pass the partitions that have no
// commit, although a lower partition of their topic has one. commits has the
// group's offsets in those topics.
func Guess(
	ctx context.Context, parts []strategy.TopicPartition, commits map[strategy.TopicPartition]callbacks.Offset,
	search SearchFunc, log *slog.Logger,
) map[strategy.TopicPartition]int64 {
	if len(parts) == 0 {
		return nil
	}
	firsts, err := search(ctx, parts, time.UnixMilli(0))
	maps.DeleteFunc(firsts, func(_ strategy.TopicPartition, first Record) bool { return first.Offset > maxFirstOffset })

	// A partition without records may get some before its claim opens.
	added, byTopic := map[strategy.TopicPartition]int64{}, map[string][]strategy.TopicPartition{}
	for p, first := range firsts {
		if first.Time.IsZero() {
			added[p] = first.Offset
		} else {
			byTopic[p.Topic] = append(byTopic[p.Topic], p)
		}
	}

	// Within a session, requests that queue together wait for the same idle fetch.
	byTime := func(a, b strategy.TopicPartition) int { return firsts[a].Time.Compare(firsts[b].Time) }
	var mu sync.Mutex
	var deciding sync.WaitGroup
	for topic, list := range byTopic {
		deciding.Go(func() {
			var failures error
			isAdded := func(i int) bool {
				missed, failure := hasMissed(ctx, topic, firsts[list[i]].Time, commits, search)
				failures = errors.Join(failures, failure)
				return missed
			}

			// If a partition is added, so is each whose first record is later.
			slices.SortFunc(list, byTime)
			oldest := len(list)
			if isAdded(oldest - 1) {
				oldest = sort.Search(oldest-1, isAdded)
			}

			mu.Lock()
			defer mu.Unlock()
			err = errors.Join(err, failures)
			for _, p := range list[oldest:] {
				added[p] = firsts[p].Offset
			}
		})
	}
	deciding.Wait()

	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		log.Warn("checking for newly created partitions failed; their first records may be skipped", "error", err)
	}
	if len(added) > 0 {
		log.Warn("partitions seem to be added; reading them from the beginning",
			"partitions", strategy.ByTopic(slices.SortedFunc(maps.Keys(added), strategy.TopicPartition.Compare)))
	}
	return added
}

// hasMissed reports whether the group was not reading a topic when a partition
// got its first record, or stopped too soon afterwards to notice the partition.
// All commits count, because that of a quiet partition stays old while the group
// runs. If some leaders fail, the others decide.
func hasMissed(
	ctx context.Context, topic string, first time.Time, commits map[strategy.TopicPartition]callbacks.Offset,
	search SearchFunc,
) (bool, error) {
	if time.Since(first) < noticeTime {
		return true, nil
	}
	committed := slices.DeleteFunc(slices.SortedFunc(maps.Keys(commits), strategy.TopicPartition.Compare),
		func(p strategy.TopicPartition) bool { return p.Topic != topic })

	// Only unread records show that the group has stopped. Without them, the
	// topic may have been idle since before the group began, so the group gets
	// no time to notice the partition.
	for _, since := range []time.Time{first.Add(noticeTime), first} {
		later, err := search(ctx, committed, since)
		missed := false
		for p, record := range later {
			found := !record.Time.IsZero()
			if found && record.Offset < commits[p].Offset {
				return false, nil
			}
			missed = missed || found || record.Offset > commits[p].Offset || since.Equal(first)
		}
		if missed || err != nil {
			return missed, err
		}
	}
	return false, nil
}
