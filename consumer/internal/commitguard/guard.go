// Package commitguard keeps a member's own writes from undoing a commit of the
// application. Those writes store a start, or renew an offset.
//
// Kafka has no conditional commit, and keeps whichever offset arrives last. So
// a writer reads [Guard.Now], fetches the offset, and then calls
// [Guard.BeginWrite]. That succeeds only if the application has committed
// nothing since, and cannot commit behind the member's back until the write
// ends:
//
//   - Ordinary commits follow the write on the same connection.
//   - A transaction that asks the member for its offsets waits for the write.
//   - An application that has done neither may commit in transactions that the
//     member does not see. It must hold no uncommitted record, and gets no
//     further one during the write.
package commitguard

import (
	"context"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

const (
	// None stands for a missing offset.
	None = -1
	// longestTransaction is the default of transaction.max.timeout.ms.
	longestTransaction = 15 * time.Minute
)

// A Guard tracks the application's commits. The zero value is ready to use. It
// is safe for concurrent use.
type Guard struct {
	trusted atomic.Bool // all of the application's commits pass through the member

	mu    sync.Mutex
	now   Moment
	parts map[strategy.TopicPartition]*state
}

// A Moment orders a fetch of offsets among the application's actions.
type Moment uint64

type state struct {
	changed Moment // the application's last action
	writing bool
	pending int // ordinary commits without a response

	delivered   int64 // the offset after the delivered records; tracked only without trust
	transaction int64 // the offset that the last transaction asked for
	committedAt time.Time
}

func (g *Guard) stateLocked(p strategy.TopicPartition) *state {
	if g.parts == nil {
		g.parts = map[strategy.TopicPartition]*state{}
	}
	if g.parts[p] == nil {
		g.parts[p] = &state{delivered: None, transaction: None}
	}
	return g.parts[p]
}

// changeLocked returns the state of a partition on which the application acts.
func (g *Guard) changeLocked(p strategy.TopicPartition) *state {
	g.now++
	s := g.stateLocked(p)
	s.changed = g.now
	return s
}

func (g *Guard) read(p strategy.TopicPartition) state {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.parts[p]; s != nil {
		return *s
	}
	return state{}
}

// Trust records that the application commits through the member.
func (g *Guard) Trust() { g.trusted.Store(true) }

// Trusts reports whether Trust was called. Deliveries then need no tracking.
func (g *Guard) Trusts() bool { return g.trusted.Load() }

// Now returns the present moment.
func (g *Guard) Now() Moment {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now
}

// BeginWrite reports whether the member may write a partition's offset. The
// caller has fetched the stored offset, or None, after the given moment. If the
// result is true, it must call EndWrite.
func (g *Guard) BeginWrite(p strategy.TopicPartition, fetchedAfter Moment, stored int64) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.stateLocked(p)
	holdsRecords := !g.trusted.Load() && s.delivered != None && s.delivered != stored
	inTransaction := s.transaction != None && s.transaction != stored &&
		time.Since(s.committedAt) < longestTransaction
	if s.writing || s.pending > 0 || s.changed > fetchedAfter || holdsRecords || inTransaction {
		return false
	}
	s.writing = true
	return true
}

// EndWrite records that a write can no longer reach the coordinator. It
// invalidates the offsets that other writers have fetched.
func (g *Guard) EndWrite(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.changeLocked(p).writing = false
}

// Writing reports whether a write is in flight.
func (g *Guard) Writing(p strategy.TopicPartition) bool { return g.read(p).writing }

// AwaitIdle waits until no write or ordinary commit is in flight. It returns
// false if ctx ends first.
func (g *Guard) AwaitIdle(ctx context.Context, p strategy.TopicPartition) bool {
	return wait.Until(ctx, func() bool {
		s := g.read(p)
		return !s.writing && s.pending == 0
	})
}

// BeginCommit records that an ordinary commit is being sent.
func (g *Guard) BeginCommit(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.changeLocked(p).pending++
}

// EndCommit records the result of an ordinary commit.
func (g *Guard) EndCommit(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.changeLocked(p).pending--
}

// BeginTransaction records the offsets that a transaction will commit. It
// returns false, and records nothing, while one of them is being written.
func (g *Guard) BeginTransaction(offsets map[strategy.TopicPartition]int64) bool {
	g.Trust()
	g.mu.Lock()
	defer g.mu.Unlock()
	for p := range offsets {
		if g.stateLocked(p).writing {
			return false
		}
	}
	for p, offset := range offsets {
		s := g.changeLocked(p)
		s.transaction = offset
		s.committedAt = time.Now()
	}
	return true
}

// Stored records that an ordinary commit has reached the coordinator.
func (g *Guard) Stored(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stateLocked(p).committedAt = time.Now()
}

// CommittedAt returns the time of the application's last commit or transaction,
// or zero.
func (g *Guard) CommittedAt(p strategy.TopicPartition) time.Time { return g.read(p).committedAt }

// BeginDelivery waits until the application may get a partition's records. It
// returns false if ctx ends first.
func (g *Guard) BeginDelivery(ctx context.Context, p strategy.TopicPartition) bool {
	if g.trusted.Load() {
		return true
	}
	return wait.Until(ctx, func() bool {
		g.mu.Lock()
		defer g.mu.Unlock()
		s := g.changeLocked(p)
		s.delivered = math.MaxInt64
		return !s.writing
	})
}

// EndDelivery records the offset after the records that the application has got.
func (g *Guard) EndDelivery(p strategy.TopicPartition, next int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.changeLocked(p).delivered = next
}

// Release records that the application has given a partition up.
func (g *Guard) Release(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.changeLocked(p)
	s.delivered, s.transaction = None, None
}

// Forget drops the state of a partition that the member no longer owns.
func (g *Guard) Forget(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.stateLocked(p); !s.writing && s.pending == 0 {
		delete(g.parts, p)
	}
}
