package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/host/signals"
	"github.com/assignkit/assignkit/strategy"
)

// Offsets has an offset or a timestamp for each partition.
type Offsets = map[strategy.TopicPartition]int64

// Failures has an error for each partition.
type Failures = map[strategy.TopicPartition]error

// The timestamps by which ListOffsets names the ends of a log.
const (
	Newest int64 = -1
	Oldest int64 = -2
)

// UnknownStart is the offset by which [Cluster.Start] says that it cannot tell
// where the member would start.
const UnknownStart int64 = -1

// ErrMoved means that a broker does not lead a partition.
var ErrMoved = errors.New("no broker leads them")

// A Cluster sends the requests that measure lag and rate. It must be safe for
// concurrent use, and its methods must return when their context ends. Lists of
// partitions are sorted.
type Cluster interface {
	// Committed returns the group's offsets, for the partitions that have one.
	// If the coordinator refuses single partitions, it returns their errors too.
	Committed(context.Context, []strategy.TopicPartition) (_ Offsets, refused Failures, _ error)
	// ByLeader groups partitions by node id, and leaves out those without a
	// leader. If stale is true, the known leaders have proved wrong.
	ByLeader(_ context.Context, _ []strategy.TopicPartition, stale bool) (map[int32][]strategy.TopicPartition, error)
	// ListOffsets asks a broker for the offset at each timestamp, which is
	// negative if no record is that recent. A failure may be [ErrMoved].
	ListOffsets(_ context.Context, node int32, timestamps Offsets) (Offsets, Failures, error)
	// Start returns where this member would start without a committed offset:
	// at a timestamp, or else at the offset, which may be [UnknownStart].
	Start(strategy.TopicPartition) (at int64, isTimestamp bool)
	Close()
}

// A lazyCluster keeps a member that measures only its own signals from connecting.
type lazyCluster struct {
	connect func() (Cluster, error)
	cluster Cluster
}

func (l *lazyCluster) get() (_ Cluster, err error) {
	if l.cluster == nil {
		l.cluster, err = l.connect()
	}
	return l.cluster, err
}

func (l *lazyCluster) close() {
	if l.cluster != nil {
		l.cluster.Close()
	}
}

// An offsetSurvey is one measurement of lag and rate. It has one goroutine for
// each partition leader, and one that fetches the committed offsets.
type offsetSurvey struct {
	*Collector
	cluster   Cluster
	lag, rate bool // which signals are wanted

	fetched   chan struct{} // closed when the next three fields are set
	committed Offsets
	fetchErr  error
	refused   Failures // per-partition errors from the offset fetch, or nil

	results sync.Mutex                // guards the fields below while askLeaders runs
	moved   []strategy.TopicPartition // partitions whose leader must be looked up again
	failed  map[string]int            // the number of failed partitions for each error message
	// recent counts the records produced in the last Interval, for partitions
	// whose produce rate is not known yet.
	recent Offsets
}

// measureOffsets measures lag, rate or both. If a broker does not respond, only
// the values of its partitions are missing.
func (c *Collector) measureOffsets(ctx context.Context, lazy *lazyCluster, scope *signals.Scope, names []string) {
	cluster, err := lazy.get()
	if err != nil {
		for _, name := range names {
			c.report(ctx, name, err)
		}
		return
	}

	survey := &offsetSurvey{
		Collector: c, cluster: cluster, fetched: make(chan struct{}), failed: map[string]int{},
		recent: Offsets{},
		lag:    slices.Contains(names, strategy.SignalLag), rate: slices.Contains(names, strategy.SignalRate),
	}
	var parts []strategy.TopicPartition
	for i := range scope.Topics {
		for p := range scope.Topics[i].Partitions {
			parts = append(parts, strategy.TopicPartition{Topic: scope.Topics[i].Name, Partition: p})
		}
	}

	// The committed offsets are fetched while the leaders list their log ends.
	go func() {
		defer close(survey.fetched)
		if survey.lag {
			survey.committed, survey.refused, survey.fetchErr = cluster.Committed(ctx, parts)
		}
	}()

	// Partitions whose leader has moved get one more try, with new metadata.
	survey.askLeaders(ctx, parts, false)
	if retry := survey.moved; len(retry) > 0 && ctx.Err() == nil {
		survey.moved = nil
		slices.SortFunc(retry, strategy.TopicPartition.Compare)
		survey.askLeaders(ctx, retry, true)
	}
	survey.storeFirstRates()
	<-survey.fetched

	// Both signals need the log ends, and only lag needs the committed offsets.
	err = survey.listingError()
	if survey.rate {
		c.report(ctx, strategy.SignalRate, err)
	}
	if survey.lag {
		c.report(ctx, strategy.SignalLag, errors.Join(survey.fetchErr, err))
	}
}

// listingError sums up the partitions whose offsets could not be listed, with
// one error for each cause, as there may be thousands of partitions.
func (s *offsetSurvey) listingError() error {
	if len(s.moved) > 0 {
		s.failed[ErrMoved.Error()] += len(s.moved) // includes partitions of deleted topics
	}

	var errs []error
	for _, why := range slices.Sorted(maps.Keys(s.failed)) {
		errs = append(errs, fmt.Errorf("the log end offsets of %d partitions are unknown: %s", s.failed[why], why))
	}
	return errors.Join(errs...)
}

// askLeaders queries the partitions' leaders for offsets, concurrently, so that
// a broker that hangs delays only its own partitions. For stale, see [Cluster].
func (s *offsetSurvey) askLeaders(ctx context.Context, parts []strategy.TopicPartition, stale bool) {
	byLeader, err := s.cluster.ByLeader(ctx, parts, stale)
	led := map[strategy.TopicPartition]bool{}
	var asking sync.WaitGroup
	for node, list := range byLeader {
		for _, p := range list {
			led[p] = true
		}
		asking.Go(func() { s.askLeader(ctx, node, list) })
	}

	for _, p := range parts {
		if !led[p] { // an election may be under way
			s.noteFailure(p, cmp.Or(err, ErrMoved))
		}
	}
	asking.Wait()
}

// askLeader measures the partitions that one broker leads. It stores their
// rates and lags, and counts their recent records where no rate is known yet.
func (s *offsetSurvey) askLeader(ctx context.Context, node int32, parts []strategy.TopicPartition) {
	queries := make(Offsets, len(parts))
	for _, p := range parts {
		queries[p] = Newest
	}
	ends := s.listOffsets(ctx, node, queries)
	maps.DeleteFunc(ends, func(_ strategy.TopicPartition, end int64) bool { return end < 0 })

	// A rate takes two samples of the log end, which s.rates keeps between
	// measurements. Until then, it is estimated from the offset of the first
	// record in the last interval.
	since := time.Now().Add(-s.opts.Signals.Interval).UnixMilli()
	unknown := Offsets{}
	s.update(func() {
		for p, end := range ends {
			if rate, ok := s.rates.Add(s.now(), p, end); ok && s.rate {
				s.store.PutPartition(s.now(), strategy.SignalRate, p, rate)
			} else if s.rate {
				unknown[p] = since
			}
		}
	})

	if s.lag {
		s.storeLags(ctx, node, ends)
	}

	// The search by timestamp comes last, so that it does not delay the lags.
	// Its result is negative if no record is that recent.
	firsts := s.listOffsets(ctx, node, unknown)
	s.results.Lock()
	defer s.results.Unlock()
	for p, first := range firsts {
		s.recent[p] = 0
		if first >= 0 {
			s.recent[p] = max(0, ends[p]-first)
		}
	}
}

// storeFirstRates estimates produce rates from record timestamps, so that a new
// group leader need not wait for a second sample. It stores nothing if no
// record has a recent timestamp, because the timestamps may then be unreliable.
func (s *offsetSurvey) storeFirstRates() {
	if !slices.ContainsFunc(slices.Collect(maps.Values(s.recent)), func(n int64) bool { return n > 0 }) {
		return
	}
	s.update(func() {
		for p, n := range s.recent {
			s.store.PutPartition(s.now(), strategy.SignalRate, p, float64(n)/s.opts.Signals.Interval.Seconds())
		}
	})
}

// storeLags waits for the committed offsets, and stores the lags of the
// partitions that one broker leads.
func (s *offsetSurvey) storeLags(ctx context.Context, node int32, ends Offsets) {
	<-s.fetched // the channel is closed at the latest when ctx ends
	// If the whole fetch has failed, every partition would look uncommitted,
	// and get a false lag. The same goes for a single refused partition below.
	if s.fetchErr != nil && s.refused == nil {
		return
	}

	// Lag counts from the committed offset or, without one, from where a member
	// would start to read.
	next := Offsets{}
	queries := Offsets{}
	unknown := map[strategy.TopicPartition]bool{}
	for part, end := range ends {
		if s.refused[part] != nil {
			continue
		}
		if offset, ok := s.committed[part]; ok {
			next[part] = offset
			continue
		}
		switch at, isTimestamp := s.cluster.Start(part); {
		case !isTimestamp && at == UnknownStart:
			unknown[part] = true
			queries[part] = Oldest
		case !isTimestamp:
			next[part] = at
		case at == Newest:
			next[part] = end
		default:
			queries[part] = at
		}
	}

	for p, start := range s.listOffsets(ctx, node, queries) {
		if unknown[p] && start < ends[p] { // only an empty log has the same lag from any start
			continue
		}
		next[p] = start
		if start < 0 { // no record is at or after the start timestamp
			next[p] = ends[p]
		}
	}

	s.update(func() {
		for p, from := range next {
			s.store.PutPartition(s.now(), strategy.SignalLag, p, signals.Lag(ends[p], from))
		}
	})
}

// listOffsets asks a leader for one offset per partition. Partitions that fail
// are counted and omitted from the result.
func (s *offsetSurvey) listOffsets(ctx context.Context, node int32, queries Offsets) Offsets {
	if len(queries) == 0 {
		return nil
	}

	found, failed, err := s.cluster.ListOffsets(ctx, node, queries)
	for p := range queries {
		if err := cmp.Or(err, failed[p]); err != nil {
			s.noteFailure(p, err)
			delete(found, p)
		}
	}
	return found
}

// noteFailure queues a partition for another try if its leader has moved, and
// otherwise counts its error.
func (s *offsetSurvey) noteFailure(p strategy.TopicPartition, err error) {
	s.results.Lock()
	defer s.results.Unlock()
	if errors.Is(err, ErrMoved) {
		s.moved = append(s.moved, p)
	} else {
		s.failed[err.Error()]++
	}
}
