// Package commitguard keeps a stored start from undoing a commit of the
// application.
//
// Kafka has no conditional commit, and keeps whichever offset arrives last. So
// a writer reads [Guard.Now], finds that there is no offset, and then calls
// [Guard.BeginWrite]. That succeeds only if the application has committed
// nothing since, and cannot commit behind the member's back until the write
// ends:
//
//   - Ordinary commits follow the write on the same connection.
//   - A transaction that asks the member for its offsets waits for the write.
//   - An application that has done neither may commit in transactions that the
//     member does not see. It must have got no record yet, and gets none during
//     the write. Or it must have stopped work on them ([Guard.Suspend]).
package commitguard

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// A Guard tracks the application's commits. The zero value is ready to use. It
// is safe for concurrent use.
type Guard struct {
	trusted   atomic.Bool // all of the application's commits pass through the member
	transacts atomic.Bool // some of them are transactions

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
	// suspended counts the calls of Suspend that have not been ended.
	suspended int

	delivered   bool // the application has got records; tracked only without trust
	transaction bool // a transaction has asked for the offset
}

func (g *Guard) stateLocked(p strategy.TopicPartition) *state {
	if g.parts == nil {
		g.parts = map[strategy.TopicPartition]*state{}
	}
	if g.parts[p] == nil {
		g.parts[p] = &state{}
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

// Transacts reports whether the application has begun a transaction.
func (g *Guard) Transacts() bool { return g.transacts.Load() }

// Trusts reports whether the application has committed through the member.
func (g *Guard) Trusts() bool { return g.trusted.Load() }

// Now returns the present moment.
func (g *Guard) Now() Moment {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.now
}

// BeginWrite reports whether the member may write a partition's offset. The
// caller has found none after the given moment. If the result is true, it must
// call EndWrite.
func (g *Guard) BeginWrite(p strategy.TopicPartition, fetchedAfter Moment) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.stateLocked(p)
	holdsRecords := s.delivered && s.suspended == 0 && !g.trusted.Load()
	if s.writing || s.pending > 0 || s.changed > fetchedAfter || holdsRecords || s.transaction {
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

// BeginTransaction records the partitions that a transaction will commit. It
// returns false, and records none, while one of them is being written.
func (g *Guard) BeginTransaction(parts []strategy.TopicPartition) bool {
	g.transacts.Store(true)
	g.Trust()
	g.mu.Lock()
	defer g.mu.Unlock()

	for _, p := range parts {
		if g.stateLocked(p).writing {
			return false
		}
	}

	for _, p := range parts {
		g.changeLocked(p).transaction = true
	}
	return true
}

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
		s.delivered = true
		return !s.writing
	})
}

// Suspend records that the application commits no transaction for the records
// that it holds of the partitions, until resume is called.
func (g *Guard) Suspend(parts []strategy.TopicPartition) (resume func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	var states []*state
	for _, p := range parts {
		s := g.changeLocked(p) // an earlier fetch may have missed a transaction
		s.suspended++
		states = append(states, s)
	}

	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		for _, s := range states {
			s.suspended--
		}
	}
}

// Release records that the application has given a partition up.
func (g *Guard) Release(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.changeLocked(p)
	s.delivered, s.transaction = false, false
}

// Forget drops the state of a partition that the member no longer owns.
func (g *Guard) Forget(p strategy.TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s := g.stateLocked(p); !s.writing && s.pending == 0 {
		delete(g.parts, p)
	}
}
