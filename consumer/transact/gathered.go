package transact

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/strategy"
)

// A part is what a handler has made of one batch: it is committed as a whole.
type part struct {
	at          strategy.TopicPartition
	term        uint64
	first, next int64 // offset of the first record, and the one to commit
	records     int   // that were read
	messages    []*sarama.ProducerMessage
	bytes       int64
}

// A tenure is the time in which the member has a partition, once. What belongs to an earlier one of the same partition is not to be committed:
// others may have had it in between.
type tenure struct {
	term    uint64
	dropped bool // something of it was: it could not be committed
}

// Gathered are the parts that wait for a transaction or are in one. It is safe for concurrent use.
type gathered struct {
	interval time.Duration
	records  int
	bytes    int64

	mu      sync.Mutex
	changed chan struct{} // closed when anything changes, and replaced
	began   bool          // Run was called
	err     error         // why nothing is committed any more
	terms   uint64        // given
	tenures map[strategy.TopicPartition]*tenure
	waiting []*part
	since   time.Time // when the first of waiting came
	held    int       // records that were read, of waiting
	size    int64     // bytes of waiting
	under   []*part   // in the transaction under way
	cut     func()    // has nothing more of that transaction reach a broker; nil before its first try
	moved   time.Time // when under was taken, or last became shorter by a commit
	trouble error     // why the last attempt to commit under failed
	hurry   int       // how many wait for parts to be committed
}

func newGathered(cfg *Config) *gathered {
	return &gathered{interval: cfg.Interval, records: cfg.Records, bytes: cfg.Bytes, changed: make(chan struct{}), tenures: map[strategy.TopicPartition]*tenure{}}
}

// begin reports that this is the first Run.
func (g *gathered) begin() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	first := !g.began
	g.began = true
	return first
}

// tell wakes everybody who waits. It is called with g.mu held.
func (g *gathered) tell() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// await waits, with g.mu held but for the waiting, until is returns true or ctx ends. Where is returns a time, it is asked again then.
func (g *gathered) await(ctx context.Context, is func() (bool, time.Duration)) error {
	for {
		ok, again := is()
		if ok {
			return nil
		}
		var timer <-chan time.Time
		if again > 0 {
			timer = time.After(again)
		}
		changed := g.changed
		g.mu.Unlock()
		var err error
		select {
		case <-changed:
		case <-timer:
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		g.mu.Lock()
		if err != nil {
			return err
		}
	}
}

// full reports that a transaction has enough. It is called with g.mu held.
func (g *gathered) full() bool { return g.held >= g.records || g.size >= g.bytes }

// admit waits until there is room for what a handler makes, and returns the term in which it does.
func (g *gathered) admit(ctx context.Context, at strategy.TopicPartition) (term uint64, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	err = g.await(ctx, func() (bool, time.Duration) { return g.err != nil || !g.full(), 0 })
	switch t := g.tenures[at]; {
	case err != nil:
		return 0, err
	case g.err != nil:
		return 0, g.err
	case t == nil:
		return 0, errGone
	default:
		return t.term, nil
	}
}

// add takes a part, unless its time is over.
func (g *gathered) add(p *part) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.err != nil:
		return g.err
	case !g.lives(p):
		return errGone
	}
	if len(g.waiting) == 0 {
		g.since = time.Now()
	}
	g.waiting = append(g.waiting, p)
	g.held, g.size = g.held+p.records, g.size+p.bytes
	g.tell()
	return nil
}

// lives reports that a part may still be committed. It is called with g.mu held.
func (g *gathered) lives(p *part) bool {
	t := g.tenures[p.at]
	return t != nil && t.term == p.term && !t.dropped
}

// living returns those of the parts that may still be committed.
func (g *gathered) living(parts []*part) []*part {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(parts), func(p *part) bool { return !g.lives(p) })
}

// attempt reports that all parts may still be committed, and notes how to cut off the attempt to do so.
func (g *gathered) attempt(parts []*part, cut func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cut = cut
	return !slices.ContainsFunc(parts, func(p *part) bool { return !g.lives(p) })
}

// next waits until a transaction is due and returns what is to be in it, nil if ctx ends before.
func (g *gathered) next(ctx context.Context) []*part {
	g.mu.Lock()
	defer g.mu.Unlock()
	err := g.await(ctx, func() (bool, time.Duration) {
		if len(g.waiting) == 0 {
			return false, 0
		}
		left := g.interval - time.Since(g.since)
		return g.full() || g.hurry > 0 || left <= 0, left
	})
	if err != nil {
		return nil
	}
	g.under, g.moved = g.waiting, time.Now()
	g.waiting, g.held, g.size = nil, 0, 0
	g.tell()
	return g.under
}

// advance notes a commit, after which only rest remains under way.
func (g *gathered) advance(rest []*part) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.under, g.cut, g.moved, g.trouble = rest, nil, time.Now(), nil
	g.tell()
}

// settled says that the transaction under way is done with.
func (g *gathered) settled() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.under, g.cut, g.trouble = nil, nil, nil
	g.tell()
}

// fail ends all committing.
func (g *gathered) fail(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.err == nil {
		g.err = err
	}
	g.tell()
}

func (g *gathered) failure() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.err
}

// enter begins a term for each of the partitions.
func (g *gathered) enter(list []strategy.TopicPartitions) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range callbacks.Each(list) {
		g.terms++
		g.tenures[p] = &tenure{term: g.terms}
	}
}

// flush waits until a partition's parts are committed. It runs before the
// consumer follows a truncated log, so that their offsets are committed with
// their own leader epoch, and the next owner detects the truncation too.
func (g *gathered) flush(ctx context.Context, r callbacks.Reset) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.hurry++
	defer func() { g.hurry-- }()
	g.tell()
	is := func(p *part) bool { return p.at == r.Partition }
	return g.await(ctx, func() (bool, time.Duration) {
		return g.err != nil || !slices.ContainsFunc(g.under, is) && !slices.ContainsFunc(g.waiting, is), 0
	})
}

// drop gives up what there is of partitions: they are somebody else's.
func (g *gathered) drop(list []strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, p := range list {
		if t := g.tenures[p]; t != nil {
			t.dropped = true
		}
	}
	g.tell()
}

// leave waits until all parts of partitions are committed, or ctx ends, and ends their terms. It returns those of which something was not. Unless
// it is to wait for new transactions, only the one under way is waited for.
//
// A transaction that has not ended by then is cut off: either the group's coordinator has its offsets, for whose fate the next owner waits, or it is never
// committed. For the next owner may be this member, in the very generation that the transaction names.
func (g *gathered) leave(ctx context.Context, list []strategy.TopicPartitions, begin bool) (failed map[strategy.TopicPartition]bool, err error) {
	going := map[strategy.TopicPartition]bool{}
	for p := range callbacks.Each(list) {
		going[p] = true
	}
	isGoing := func(p *part) bool { return going[p.at] }
	g.mu.Lock()
	defer g.mu.Unlock()
	if begin {
		g.hurry++
		defer func() { g.hurry-- }()
		g.tell()
	}
	err = g.await(ctx, func() (bool, time.Duration) {
		return g.err != nil || !slices.ContainsFunc(g.under, isGoing) && (!begin || !slices.ContainsFunc(g.waiting, isGoing)), 0
	})
	if err == nil {
		err = g.err
	}
	if g.cut != nil && slices.ContainsFunc(g.under, isGoing) {
		g.cut()
	}
	failed = map[strategy.TopicPartition]bool{}
	for _, p := range slices.Concat(g.under, g.waiting) {
		if isGoing(p) {
			failed[p.at] = true
		}
	}
	for p := range going {
		if t := g.tenures[p]; t != nil && t.dropped {
			failed[p] = true
		}
		delete(g.tenures, p)
	}
	g.waiting = slices.DeleteFunc(g.waiting, func(p *part) bool {
		if isGoing(p) {
			g.held, g.size = g.held-p.records, g.size-p.bytes
		}
		return isGoing(p)
	})
	g.tell()
	return failed, err
}
