// Package loadreport shares the load that members measure. A [Store] keeps load
// reports on the brokers, and a [Reporter] writes the reports of one member.
//
// Load reports have a group of their own. In the real offsets' metadata, a
// report would need a commit each second. With transactions, each such commit
// would have to hold the application back.
//
// Idle reports are confirmed by a checksum. Kafka cannot list the commits that
// have changed. A reader skips a member's idle reports only while they match
// the checksum in its first one. A lost write, a move or an older member thus
// causes more reading, not stale figures.
package loadreport

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/group/wire"
	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/strategy"
)

// A Store reads and writes a group's load reports. It is safe for concurrent
// use.
type Store struct {
	group  string
	client *groupclient.Client

	reads, writes backoff

	mu    sync.Mutex
	cache cache
}

// NewStore returns the store of the group in cfg. It connects on demand.
func NewStore(cfg groupclient.Config) *Store {
	cfg.Group += workload.GroupSuffix
	// Topic ids are not needed, because a stale load report for a recreated
	// topic is harmless.
	cfg.TopicID, cfg.UnknownID = nil, nil
	return &Store{
		group: cfg.Group, client: groupclient.New(cfg, func(groupclient.Delivery) {}),
		cache: cache{seen: map[strategy.TopicPartition]*seenReport{}},
	}
}

// Close ends all requests.
func (s *Store) Close() { s.client.Close() }

// ReadAll returns all the group's load reports. Each report stays valid for
// MaxAge after it was first read. Reports therefore survive the deletion of
// their group, but expire if their member stops writing.
//
// It skips idle reports that their writers confirm, and watches the topics for
// partitions that get their first report. With nil topics, it skips nothing.
// Callers share the result, and must not change it.
func (s *Store) ReadAll(ctx context.Context, topics []strategy.Topic) (workload.Reports, error) {
	reports, missed, err := s.readChanged(ctx, topics)
	if missed {
		reports, _, err = s.readChanged(ctx, topics)
	}
	return reports, err
}

// readChanged updates the cache with one request. It also reports whether the
// response shows that another is needed.
func (s *Store) readChanged(ctx context.Context, topics []strategy.Topic) (workload.Reports, bool, error) {
	s.mu.Lock()
	parts := s.cache.toRead(topics)
	s.mu.Unlock()

	reports, err := s.Read(ctx, parts)
	_, refused := errors.AsType[*groupclient.Refusal](err)
	if refused && parts != nil { // a request for all leaves out the topics that are deleted or denied
		return s.readChanged(ctx, nil)
	}
	if reports == nil {
		return nil, false, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	missed := s.cache.add(reports, parts == nil)
	return s.cache.index.reports, missed, err
}

// Read returns the reports of partitions. If some are unreadable, it returns
// the others and an error.
func (s *Store) Read(ctx context.Context, parts []strategy.TopicPartition) (workload.Reports, error) {
	var stored map[strategy.TopicPartition]groupclient.Offset
	var err error
	failure := s.reads.do(ctx, func() error {
		stored, err = s.client.Annotations(ctx, parts)
		if stored == nil {
			return err
		}
		return nil
	})
	if failure != nil {
		return nil, fmt.Errorf("reading load reports failed: %w", failure)
	}

	reports := make(workload.Reports, len(stored))
	var first strategy.TopicPartition
	for p, o := range stored {
		r, unreadable := workload.Decode(o.Metadata)
		if unreadable == nil {
			reports[p] = r
		} else if err == nil || p.Compare(first) < 0 {
			first = p
			err = fmt.Errorf("%s-%d in group %s is unreadable: %w", p.Topic, p.Partition, s.group, unreadable)
		}
	}
	return reports, err
}

// An Entry is a report with its partition's log end offset. That offset is
// committed with the report, so that lag monitors see a group that keeps up.
type Entry struct {
	workload.Report
	End int64
}

// Write stores reports.
func (s *Store) Write(ctx context.Context, entries map[strategy.TopicPartition]Entry) error {
	return s.writes.do(ctx, func() error { return s.commit(ctx, entries) })
}

func (s *Store) commit(ctx context.Context, entries map[strategy.TopicPartition]Entry) error {
	var offsets []wire.Offset
	for _, p := range slices.SortedFunc(maps.Keys(entries), strategy.TopicPartition.Compare) {
		e := entries[p]
		offsets = append(offsets, wire.Offset{TopicPartition: p, Offset: e.End, LeaderEpoch: -1, Metadata: e.Encode()})
	}

	codes, err := s.client.CommitOutside(ctx, offsets)
	for _, code := range codes {
		if code != wire.None && code != wire.UnknownTopicOrPartition { // the topic may just have been deleted
			err = sarama.KError(code)
		}
	}

	if err != nil {
		return fmt.Errorf("storing load reports in group %s failed: %w", s.group, groupclient.Advise(err, s.group))
	}
	return nil
}

// A cache holds the reports that a store has read, and knows which of them need
// not be read again. It is not safe for concurrent use.
type cache struct {
	seen      map[strategy.TopicPartition]*seenReport
	index     *index                   // nil if it must be rebuilt
	confirmed map[workload.Writer]bool // the writers whose stored sums match the index
	readAllAt time.Time
}

// A seenReport is a report with the time at which it was first read.
type seenReport struct {
	workload.Report
	since time.Time
}

func (r *seenReport) hasExpired(now time.Time) bool { return now.Sub(r.since) > workload.MaxAge }

// toRead returns the partitions whose reports may have changed, including those
// of the topics that have none. It returns nil if all are to be read.
func (c *cache) toRead(topics []strategy.Topic) (list []strategy.TopicPartition) {
	// Idle reports are renewed too, and would otherwise seem to expire.
	if topics == nil || len(c.confirmed) == 0 || time.Since(c.readAllAt) >= workload.Refresh {
		return nil
	}

	list = append(c.index.unreported(topics), c.index.busy...)
	for w, idle := range c.index.idle {
		if !c.confirmed[w] {
			list = append(list, idle.partitions...)
		}
	}

	if len(list) > len(c.seen)/2 {
		return nil
	}
	return list
}

// add notes the reports that were just read, which may be all that are stored.
// It reports whether idle reports that were skipped may have changed.
func (c *cache) add(reports workload.Reports, all bool) (missed bool) {
	now := time.Now()
	for p, r := range reports {
		seen := c.seen[p]
		if seen == nil || seen.Report != r {
			c.seen[p] = &seenReport{Report: r, since: now}
			c.index = nil
		}
	}

	if c.index == nil || now.Sub(c.index.oldest) > workload.MaxAge {
		c.index = newIndex(c.seen, now)
	}

	before := c.confirmed
	c.confirm(reports)

	if all {
		c.readAllAt = now
		c.dropDeleted(reports)
		return false
	}

	for w := range before {
		missed = missed || !c.confirmed[w]
	}
	return missed
}

// confirm compares the cached idle reports with the sums that were just read.
// A partition that has moved still has its old owner's sum for a while, so all
// of a writer's sums must agree.
func (c *cache) confirm(reports workload.Reports) {
	c.confirmed = map[workload.Writer]bool{}
	var differing []workload.Writer
	for p, r := range reports {
		switch {
		case r.IdleSum == 0 || c.seen[p].hasExpired(time.Now()):
		case r.IdleSum == c.index.idle[r.Writer].sum:
			c.confirmed[r.Writer] = true
		default:
			differing = append(differing, r.Writer)
		}
	}

	for _, w := range differing {
		delete(c.confirmed, w)
	}
}

// dropDeleted forgets the expired reports that are no longer stored. The others
// must stay, or they would count as new when they are read again.
func (c *cache) dropDeleted(stored workload.Reports) {
	now := time.Now()
	for p, seen := range c.seen {
		if !seen.hasExpired(now) {
			continue
		}
		_, ok := stored[p]
		if !ok {
			delete(c.seen, p)
		}
	}
}
