package saramawrap_test

import (
	"context"
	"sync"
	"time"

	"github.com/IBM/sarama"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/strategy"
)

// A ledger stores each partition's count of records. Only the latest owner may
// save one.
type ledger struct {
	mu          sync.Mutex
	counts      map[strategy.TopicPartition]int64
	generations map[strategy.TopicPartition]int32 // of the latest OnAssign
}

func newLedger() *ledger {
	return &ledger{counts: map[strategy.TopicPartition]int64{}, generations: map[strategy.TopicPartition]int32{}}
}

// timeOf is the timestamp of a record, in tests that start by time.
func timeOf(offset int64) time.Time { return noon.Add(time.Duration(offset) * time.Hour) }

// resume returns a member that counts records in memory, saves the count in
// OnRevoke, and may start from it.
func (l *ledger) resume(r *rig, starts startKind) setup {
	state := &callbacks.PartitionState[*int64]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*int64, error) {
			count := l.load(p, a.Generation)
			start := map[startKind]callbacks.Start{
				byOffset: apitest.FromOffset(count),
				byTime:   apitest.FromTime(timeOf(count)),
			}
			return &count, a.SetStart(p, start[starts])
		},
		Save: func(_ context.Context, x *callbacks.Revocation, p strategy.TopicPartition, count *int64) error {
			if !l.save(p, x.Generation, *count) {
				r.Errorf("%v got OnRevoke after another member's OnAssign, want OnLost", p)
			}
			return nil
		},
	}

	var s setup
	s.Callbacks = state
	s.handle = func(_ sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
		count, ok := state.Get(r.at(m.Partition))
		if !ok {
			r.Errorf("partition %d delivers a record without state, want it between the callbacks", m.Partition)
			return
		}
		if starts != noStarts && *count != m.Offset {
			r.Errorf("partition %d delivers offset %d, want %d", m.Partition, m.Offset, *count)
		}
		*count = m.Offset + 1
	}
	return s
}

func (l *ledger) load(p strategy.TopicPartition, generation int32) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.generations[p] = max(l.generations[p], generation)
	return l.counts[p]
}

// save reports whether the generation is the latest owner's.
func (l *ledger) save(p strategy.TopicPartition, generation int32, count int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts[p] = count
	return generation == l.generations[p]
}
