package consumer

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
	"github.com/assignkit/assignkit/consumer/internal/fetch"
	"github.com/assignkit/assignkit/consumer/internal/groupclient"
	"github.com/assignkit/assignkit/internal/kafka/conn"
	"github.com/assignkit/assignkit/internal/kafka/listoffsets"
	"github.com/assignkit/assignkit/strategy"
)

// finder finds the bounds of partitions: it asks what is committed, and the partitions' leaders for offsets, over connections of its own,
// until all are known.
type finder struct {
	run    *readerRun
	wake   chan struct{}         // has room for one
	askers map[int32]*conn.Asker // by node id; for the finder's goroutine

	mu   sync.Mutex
	open map[*life]bool // whose bounds are wanted
	ends map[*life]bool // whose end is wanted
}

func newFinder(r *readerRun) *finder {
	return &finder{run: r, wake: make(chan struct{}, 1), askers: map[int32]*conn.Asker{}, open: map[*life]bool{}, ends: map[*life]bool{}}
}

// want has the bounds of a life found.
func (f *finder) want(l *life) {
	f.mu.Lock()
	f.open[l] = true
	f.mu.Unlock()
	f.again()
}

// wantEnd has the end of a life found whose time has come.
func (f *finder) wantEnd(l *life) {
	f.mu.Lock()
	f.ends[l] = true
	f.mu.Unlock()
	f.again()
}

// again has what is not known yet asked for at once.
func (f *finder) again() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// find works until ctx ends.
func (f *finder) find(ctx context.Context) {
	defer func() {
		for _, a := range f.askers {
			a.Close()
		}
	}()
	retry := time.NewTimer(time.Hour)
	defer retry.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-f.wake:
		case <-retry.C:
		}
		if f.round(ctx) {
			retry.Reset(time.Hour)
			continue
		}
		f.run.topics.hurry() // leaders may have moved, which wakes the finder when it is known
		retry.Reset(lookSoon)
	}
}

// wanted lists the lives whose bounds, or end, are not known yet.
func (f *finder) wanted() (list []*life) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.open, func(l *life, _ bool) bool { return l.over.Load() })
	maps.DeleteFunc(f.ends, func(l *life, _ bool) bool { return l.over.Load() })
	list = slices.Collect(maps.Keys(f.open))
	for l := range f.ends {
		list = append(list, l)
	}
	slices.SortFunc(list, func(a, b *life) int { return a.part.at.Compare(b.part.at) })
	return list
}

// round asks once, and returns whether all is known.
func (f *finder) round(ctx context.Context) bool {
	list := f.wanted()
	committed, err := f.committed(ctx, list)
	if err != nil {
		return ctx.Err() != nil
	}
	led, nodes, failed := f.run.topics.leading(list)
	var asking sync.WaitGroup
	var mu sync.Mutex
	for _, node := range slices.Sorted(maps.Keys(led)) {
		if f.askers[node] == nil {
			conf := f.run.conf
			f.askers[node] = conn.NewAsker(conf, conf.Net.ReadTimeout)
		}
		a := &bounding{finder: f, asker: f.askers[node], addr: nodes[node], lives: led[node], failed: map[*life]error{}}
		asking.Go(func() {
			a.ask(ctx, committed)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(failed, a.failed)
		})
	}
	asking.Wait()
	if ctx.Err() != nil {
		return true
	}
	for l, err := range failed {
		if errors.Is(err, sarama.ErrTopicAuthorizationFailed) {
			f.run.fail(&RangeError{Topic: l.part.at.Topic, Partition: l.part.at.Partition, Err: ErrTopicUnauthorized})
		}
		if f.run.cfg.WaitMissing || !errors.Is(err, ErrNoPartition) { // else the next look ends Run, which says it
			l.part.troubled(err)
		}
	}
	return len(failed) == 0 && len(f.wanted()) == 0
}

// committed returns what the group has committed of partitions that start there.
func (f *finder) committed(ctx context.Context, list []*life) (map[strategy.TopicPartition]groupclient.Offset, error) {
	var parts []strategy.TopicPartition
	for _, l := range list {
		if l.from.From == callbacks.FromCommitted && f.run.lanes != nil && !l.isReady() {
			parts = append(parts, l.part.at)
		}
	}
	if len(parts) == 0 {
		return nil, nil
	}
	found, err := f.run.lanes.Committed(ctx, parts)
	if err != nil && ctx.Err() == nil {
		if errors.Is(err, sarama.ErrGroupAuthorizationFailed) {
			err = fmt.Errorf("%w (%w)", ErrGroupUnauthorized, err)
		}
		f.run.fail(fmt.Errorf("consumer: %w", err))
	}
	return found, err
}

func (l *life) isReady() bool {
	select {
	case <-l.ready:
		return true
	default:
		return false
	}
}

// found takes over the bounds of a life.
func (f *finder) found(l *life, b bounds) {
	f.mu.Lock()
	delete(f.open, l)
	f.mu.Unlock()
	l.bounds = b
	f.run.positions.begin(l.part.at, b.begin, b.epoch)
	l.part.troubled(nil)
	close(l.ready)
}

// bounding asks one leader.
type bounding struct {
	finder *finder
	asker  *conn.Asker
	addr   string
	lives  []*life
	failed map[*life]error
}

// What is asked for of a partition, beside the ends of its log.
type question func(l *life) (at int64, ok bool)

func (s *bounding) ask(ctx context.Context, committed map[strategy.TopicPartition]groupclient.Offset) {
	all := func(at int64) question { return func(*life) (int64, bool) { return at, true } }
	level := s.finder.run.conf.Consumer.IsolationLevel
	low := s.offsets(ctx, sarama.ReadUncommitted, all(sarama.OffsetOldest))
	high := s.offsets(ctx, sarama.ReadUncommitted, all(sarama.OffsetNewest))
	readable := high
	if level == sarama.ReadCommitted {
		readable = s.offsets(ctx, level, all(sarama.OffsetNewest))
	}
	from := s.offsets(ctx, level, func(l *life) (int64, bool) {
		return max(0, l.from.Time.UnixMilli()), l.from.From == callbacks.FromTimestamp // what is negative means something else
	})
	to := s.offsets(ctx, level, func(l *life) (int64, bool) {
		t := l.part.to
		return max(0, t.Time.UnixMilli()), t.To == ToTimestamp && !t.Time.After(time.Now())
	})
	for _, l := range s.lives {
		if s.failed[l] != nil {
			continue
		}
		b := bounds{now: readable[l], end: none, epoch: none}
		switch at, asked := to[l]; {
		case l.part.to.To == ToNow:
			b.end = b.now
		case l.part.to.To == ToOffset:
			b.end = l.part.to.Offset
		case asked && at < 0:
			b.end = b.now // there is no record of that time or a later one yet
		case asked:
			b.end = at
		}
		if l.isReady() {
			s.finder.ended(l, b.end)
			continue
		}
		if o, ok := committed[l.part.at]; ok && l.from.From == callbacks.FromCommitted && o.LeaderEpoch != none {
			// The fetcher checks it, as it can tell where a truncated log diverges.
			b.begin, b.epoch = o.Offset, o.LeaderEpoch
			l.part.stored.Store(o.Offset)
		} else if b.begin = from[l]; l.from.From != callbacks.FromTimestamp || b.begin < 0 {
			var err error
			if b.begin, err = s.begin(l, committed, low[l], high[l], readable[l]); err != nil {
				s.finder.run.fail(err)
				continue
			}
		}
		s.finder.found(l, b)
	}
}

// ended takes over the end of a life whose time has come.
func (f *finder) ended(l *life, end int64) {
	if end == none {
		return
	}
	f.mu.Lock()
	delete(f.ends, l)
	f.mu.Unlock()
	l.late.Store(end)
	l.poke()
}

// begin is where a partition begins.
func (s *bounding) begin(
	l *life, committed map[strategy.TopicPartition]groupclient.Offset, low, high, readable int64,
) (int64, error) {
	at, wanted := l.part.at, int64(none)
	switch l.from.From {
	case callbacks.FromLatest, callbacks.FromTimestamp: // there is no record of that time yet
		return readable, nil
	case callbacks.FromEarliest:
		return low, nil
	case callbacks.FromCommitted:
		o, ok := committed[at]
		if !ok {
			return low, nil
		}
		wanted = o.Offset
		l.part.stored.Store(wanted)
	case callbacks.FromOffset:
		if wanted = l.from.Offset; wanted > high {
			return 0, &RangeError{Topic: at.Topic, Partition: at.Partition, Err: fmt.Errorf("%w: it begins at offset %d, and the log ends at %d; begin there or before", ErrRange, wanted, high)}
		}
	}
	if low <= wanted && wanted <= high {
		return wanted, nil
	}
	out := OffsetOutOfRange{Partition: at, Wanted: wanted, Start: low, End: high, Next: low}
	switch s.finder.run.base.OutOfRange {
	case OutOfRangeLatest:
		out.Next = readable
	case OutOfRangeFail:
		out.Next = -1
		s.finder.run.observe(out)
		return 0, &ReadError{Partition: at, Offset: wanted, Err: fmt.Errorf("%w: %d to %d", fetch.ErrOutOfRange, low, high)}
	case OutOfRangeEarliest:
	}
	s.finder.run.observe(out)
	return out.Next, nil
}

// offsets asks the leader for one offset of each life about which there is a question. It is -1 where there is none. Lives that have failed before
// are left out, and those that fail are noted.
func (s *bounding) offsets(ctx context.Context, level sarama.IsolationLevel, ask question) map[*life]int64 {
	request := listoffsets.Request{Version: s.finder.run.conf.Version, Committed: level == sarama.ReadCommitted}
	var asked []*life
	for _, l := range s.lives {
		if at, ok := ask(l); ok && s.failed[l] == nil {
			request.Ask(l.part.at, at)
			asked = append(asked, l)
		}
	}
	found := make(map[*life]int64, len(asked))
	if len(asked) == 0 {
		return found
	}
	answers, err := conn.Ask(ctx, s.asker, []string{s.addr}, request.Send)
	for i, l := range asked {
		switch {
		case err != nil:
			s.failed[l] = fmt.Errorf("asking broker %s for offsets: %w", s.addr, err)
		case answers[i].Err != nil:
			s.failed[l] = fmt.Errorf("broker %s: %w", s.addr, answers[i].Err)
		default:
			found[l] = answers[i].Offset
		}
	}
	return found
}
