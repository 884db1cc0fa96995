package leader

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/consumer/internal/leader/signals"
	"github.com/assignkit/assignkit/internal/kafka/transport"
	"github.com/assignkit/assignkit/strategy"
)

// brokerConns holds the collector's connections by node id. They are not
// shared, so that a measurement delays neither fetches nor group requests.
type brokerConns map[int32]*transport.Asker

func (b brokerConns) close() {
	for _, asker := range b {
		asker.Close()
	}
}

type partitionOffsets = map[strategy.TopicPartition]int64

// An offsetSurvey is one measurement of lag and rate.
type offsetSurvey struct {
	*collector
	brokers   brokerConns
	lag, rate bool

	fetched   chan struct{} // closed when the next three fields are set
	committed map[strategy.TopicPartition]groupclient.Offset
	fetchErr  error
	refused   map[strategy.TopicPartition]error // per-partition errors from the offset fetch, or nil

	results sync.Mutex
	moved   []strategy.TopicPartition // partitions whose leader must be looked up again
	failed  map[string]int            // the number of failed partitions for each error message
	// recent counts the records produced in the last Interval, for partitions
	// whose produce rate is not known yet.
	recent partitionOffsets
}

// measureOffsets measures lag, rate or both. If a broker does not respond, only
// the values of its partitions are missing.
func (c *collector) measureOffsets(ctx context.Context, brokers brokerConns, scope *signals.Scope, names []string) {
	survey := &offsetSurvey{
		collector: c, brokers: brokers, fetched: make(chan struct{}), failed: map[string]int{},
		recent: partitionOffsets{},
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
			survey.committed, survey.fetchErr = c.opts.Client.CommittedSoFar(ctx, parts)
			survey.refused, _ = groupclient.SplitRefusal(survey.fetchErr)
		}
	}()

	// Partitions whose leader has moved get one more try, with new metadata.
	survey.askLeaders(ctx, parts)
	if retry := survey.moved; len(retry) > 0 && ctx.Err() == nil {
		survey.moved = nil
		c.opts.Topics.RefreshLeaders(ctx, retry)
		survey.askLeaders(ctx, retry)
	}
	survey.storeFirstRates()
	<-survey.fetched

	if len(survey.moved) > 0 {
		survey.failed["no broker leads them"] += len(survey.moved) // includes partitions of deleted topics
		c.opts.Topics.RefreshSoon()
	}

	var errs []error
	for _, why := range slices.Sorted(maps.Keys(survey.failed)) {
		errs = append(errs, fmt.Errorf("the log end offsets of %d partitions are unknown: %s", survey.failed[why], why))
	}
	if survey.rate {
		c.report(ctx, strategy.SignalRate, errors.Join(errs...))
	}
	if survey.lag {
		c.report(ctx, strategy.SignalLag, errors.Join(survey.fetchErr, errors.Join(errs...)))
	}
}

// askLeaders queries the partitions' leaders for offsets, concurrently.
func (s *offsetSurvey) askLeaders(ctx context.Context, parts []strategy.TopicPartition) {
	led, leaderless := s.opts.Topics.ByLeader(parts)
	s.noteMoved(leaderless...) // an election may be under way

	var asking sync.WaitGroup
	for leader, list := range led {
		if s.brokers[leader.Node] == nil {
			s.brokers[leader.Node] = transport.NewAsker(s.opts.Sarama, s.opts.Signals.measureTimeout)
		}
		asker := s.brokers[leader.Node]
		asking.Go(func() { s.askLeader(ctx, asker, leader.Addr, list) })
	}
	asking.Wait()
}

// askLeader measures the partitions that one broker leads.
func (s *offsetSurvey) askLeader(
	ctx context.Context, asker *transport.Asker, addr string, parts []strategy.TopicPartition,
) {
	queries := make(partitionOffsets, len(parts))
	for _, p := range parts {
		queries[p] = sarama.OffsetNewest
	}
	ends := s.listOffsets(ctx, asker, addr, queries)
	maps.DeleteFunc(ends, func(_ strategy.TopicPartition, end int64) bool { return end < 0 })

	// A rate takes two samples of the log end. Until then, it is estimated from
	// the offset of the first record in the last interval.
	since := time.Now().Add(-s.opts.Signals.Interval).UnixMilli()
	unknown := partitionOffsets{}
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
		s.storeLags(ctx, asker, addr, ends)
	}

	// The search comes last, so that it does not delay the lags. Its result is
	// negative if no record is that recent.
	firsts := s.listOffsets(ctx, asker, addr, unknown)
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
func (s *offsetSurvey) storeLags(ctx context.Context, asker *transport.Asker, addr string, ends partitionOffsets) {
	<-s.fetched // the channel is closed at the latest when ctx ends
	if s.fetchErr != nil && s.refused == nil {
		return
	}

	// Lag counts from the committed offset or, without one, from where a member
	// would start to read.
	next := partitionOffsets{}
	queries := partitionOffsets{}
	for part, end := range ends {
		if s.refused[part] != nil {
			continue
		}
		if o, ok := s.committed[part]; ok {
			next[part] = o.Offset
			continue
		}
		switch start := s.opts.Starts.Default(part); start.From {
		case callbacks.FromLatest:
			next[part] = end
		case callbacks.FromOffset:
			next[part] = start.Offset
		case callbacks.FromTimestamp:
			queries[part] = max(0, start.Time.UnixMilli())
		case callbacks.FromEarliest, callbacks.FromCommitted:
			queries[part] = sarama.OffsetOldest
		}
	}

	for p, start := range s.listOffsets(ctx, asker, addr, queries) {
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
func (s *offsetSurvey) listOffsets(
	ctx context.Context, a *transport.Asker, addr string, queries partitionOffsets,
) partitionOffsets {
	if len(queries) == 0 {
		return nil
	}

	parts := slices.SortedFunc(maps.Keys(queries), strategy.TopicPartition.Compare)
	asked := make([]transport.OffsetQuery, len(parts))
	for i, p := range parts {
		asked[i] = transport.OffsetQuery{TopicPartition: p, Timestamp: queries[p], LeaderEpoch: -1}
	}

	committed := s.opts.Sarama.Consumer.IsolationLevel == sarama.ReadCommitted
	responses, err := transport.ListOffsetsAt(ctx, a, addr, asked, committed, s.opts.Signals.measureTimeout())
	if err != nil {
		s.noteFailed(err, len(parts))
		return nil
	}

	found := make(partitionOffsets, len(parts))
	for i, p := range parts {
		switch err := responses[i].Err; {
		case err == nil:
			found[p] = responses[i].Offset
		case transport.KindOf(err).NeedsLeader():
			s.noteMoved(p)
		default:
			s.noteFailed(err, 1)
		}
	}
	return found
}

func (s *offsetSurvey) noteMoved(parts ...strategy.TopicPartition) {
	s.results.Lock()
	defer s.results.Unlock()
	s.moved = append(s.moved, parts...)
}

func (s *offsetSurvey) noteFailed(err error, partitions int) {
	s.results.Lock()
	defer s.results.Unlock()
	s.failed[err.Error()] += partitions
}
