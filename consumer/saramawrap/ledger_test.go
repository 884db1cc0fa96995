package saramawrap_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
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

// A tally is a partition's state in a member's memory.
type tally struct {
	count int64
	// loadedIn is the generation of OnAssign. That of a cooperative OnRevoke is
	// a later one.
	loadedIn int32
}

// resume returns a member that counts records in memory, saves the count in
// OnRevoke, and may start from it.
func (l *ledger) resume(r *rig, starts startKind) setup {
	state := &callbacks.PartitionState[*tally]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*tally, error) {
			count := l.load(p, a.Generation)
			start := map[startKind]callbacks.Start{
				byOffset: apitest.FromOffset(count),
				byTime:   apitest.FromTime(timeOf(count)),
			}
			return &tally{count: count, loadedIn: a.Generation}, a.SetStart(p, start[starts])
		},
		Save: func(_ context.Context, _ *callbacks.Revocation, p strategy.TopicPartition, held *tally) error {
			if !l.save(p, held.loadedIn, held.count) {
				r.Errorf("%v got OnRevoke after another member's OnAssign, want OnLost", p)
			}
			return nil
		},
	}

	var s setup
	s.Callbacks = state
	s.handle = func(_ sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
		held, ok := state.Get(r.at(m.Partition))
		if !ok {
			r.Errorf("partition %d delivers a record without state, want it between the callbacks", m.Partition)
			return
		}
		if starts != noStarts && held.count != m.Offset {
			r.Errorf("partition %d delivers offset %d, want %d", m.Partition, m.Offset, held.count)
		}
		held.count = m.Offset + 1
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

// member is sticky, and resumes at the saved count.
func (l *ledger) member(r *rig) setup {
	s := l.resume(r, byOffset)
	s.Assignors = []strategy.Assignor{strategy.Cooperative(sticky.Assignor{})}
	s.adjust = func(c *sarama.Config) { c.Metadata.Retry.Backoff = time.Millisecond }
	return s
}

// Members come and go while requests fail. No state misses a record.
func TestSeeded(t *testing.T) {
	// None of these makes Sarama forget a member id that the group still has.
	faults := []kfake.Fault{
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.NotCoordinator},
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.IllegalGeneration},
		{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.RebalanceInProgress},
		{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress},
		{Keys: []kmsg.Key{kmsg.OffsetCommit}, Err: kerr.NotCoordinator},
	}
	for seed := range tune.Cases(32) {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			r := newRig(t, 4, 1)
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			l := newLedger()
			apps := []*app{r.start("first", l.member(r))}

			for step := range 8 {
				r.settle(apps...)
				fault := faults[random.IntN(len(faults))]
				fault.Count = 1 + random.IntN(6)
				injected := embeddedtest.Inject(t, r.cluster.Fake(), fault)

				for p := range int32(r.partitions) {
					embeddedtest.Produce(t, r.cluster, r.name, p, 1)
				}
				embeddedtest.Eventually(t, "every record is handled", func() bool {
					r.mu.Lock()
					defer r.mu.Unlock()
					return len(r.handled) == r.partitions*(step+2)
				})

				apps = append(apps, r.start(fmt.Sprint("m", step), l.member(r)))
				embeddedtest.Eventually(t, "a request fails", func() bool { return injected.Hits() > 0 })
				r.settle(apps...)
				injected.Remove()

				if i := random.IntN(4); i < len(apps) {
					apps[i].stop()
					apps = slices.Delete(apps, i, i+1)
				}
			}
		})
	}
}
