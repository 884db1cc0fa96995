package brokerfaults_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// seekTick is the time between a seeker's checks. A record takes at least that.
const seekTick = 10 * time.Millisecond

// A seeker is an application that seeks back in one partition, from its handler
// and from outside. It knows the first record that it is still owed.
type seeker struct {
	*world
	setup   setup
	written []time.Time // by offset

	mu        sync.Mutex
	random    *rand.Rand
	calm      bool  // the handler no longer seeks
	owed      int64 // no new commit may pass this offset
	highest   int64 // the highest value of owed
	allowed   int64 // the highest value of owed since the last check
	inFlight  int64 // the same for the tick before, whose commit may be on its way
	committed int64 // at the last check

	// Messages share a Place until a seek repositions their partition.
	place, outdated *consumer.Place
}

// Once a seek has returned, no offset that the member chooses passes a record
// that it will deliver again.
func TestSeededSeeks(t *testing.T) {
	count := tune.Cases(48)
	if testing.Short() {
		count = 2
	}
	for name, s := range map[string]setup{
		"Run": {}, "RunBatches": {api: viaBatch}, "Poll": {api: viaPoll}, "transact": {api: viaTransact},
		"Workers": {config: keyed(3, 1)}, "CommitManual": {config: consumer.Config{Commits: consumer.CommitManual}},
	} {
		t.Run(name, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				s.config.GroupProtocol = protocol
				s.config.CommitInterval = 5 * seekTick
				for seed := range uint64(count) {
					t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
						withOrders(t, 1, 0, func(w *world) {
							k := &seeker{world: w, setup: s, random: rand.New(rand.NewPCG(seed, 0))}
							k.play(rand.New(rand.NewPCG(seed, 1)))
						})
					})
				}
			})
		})
	}
}

func (k *seeker) play(random *rand.Rand) {
	var ids []sim.RecordID
	for range 100 {
		k.written = append(k.written, time.Now())
		ids = append(ids, k.Produce(at(0), 1)...)
		time.Sleep(time.Millisecond)
	}
	if k.setup.api == viaBatch || k.setup.api == viaTransact {
		k.setup.config.Batch.MaxRecords = 10
	}
	a := k.restart()
	for range 20 {
		for range 1 + random.IntN(25) {
			k.check()
		}
		switch random.IntN(10) {
		case 0:
			a.crash()
			<-a.Done
			a = k.restart()
		case 1, 2:
			k.stop(a)
			a = k.restart()
		case 3:
			k.must(a.consumer.Pause(at(0)))
		case 4, 5:
			k.mu.Lock()
			k.seek(k.owed-random.Int64N(20), func(to callbacks.Start) error { return a.consumer.Seek(at(0), to) })
			k.mu.Unlock()
		default:
			k.must(a.consumer.Resume(at(0)))
		}
	}
	k.mu.Lock()
	k.calm = true
	k.mu.Unlock()
	k.must(a.consumer.Resume(at(0)))
	k.expectHandled(time.Minute, ids)
	k.expectCommitted(at(0), 100)
}

// restart starts a member, which is owed the records from the group's offset on.
func (k *seeker) restart() *app {
	k.check()
	k.mu.Lock()
	k.owed = k.committed
	k.mu.Unlock()
	s := k.setup
	var c *consumer.Consumer
	s.built = func(built *consumer.Consumer) { c = built }
	assigned := make(chan struct{}, 1)
	s.config.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		assigned <- struct{}{}
		return nil
	}}
	s.handler = func(ctx context.Context, m *consumer.Message) error {
		finished := k.handle(c, m)
		time.Sleep(seekTick)
		if finished && s.config.Commits == consumer.CommitManual {
			m.Commit(ctx) // a later seek must make this fail
		}
		return nil
	}
	a := k.start(s)
	<-assigned
	k.check()
	return a
}

// handle finishes a record, or seeks instead. It leaves out the rest of a batch
// that follows a seek.
func (k *seeker) handle(c *consumer.Consumer, m *consumer.Message) (finished bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.place = m.Place
	if m.Offset != k.owed || m.Place == k.outdated {
		return false
	}
	if !k.calm && k.random.IntN(12) == 0 {
		if k.random.IntN(2) == 0 {
			c.Pause(at(0)) // this fails during a stop
		}
		sought := k.seek(m.Offset-max(0, k.random.Int64N(30)-15), m.Seek)
		if sought || k.random.IntN(2) == 0 { // some handlers take any error for harmless
			return false
		}
	}
	k.handled.add(sim.ID(m.Value))
	k.owed++
	k.highest = max(k.highest, k.owed)
	k.allowed = max(k.allowed, k.owed)
	return true
}

// seek seeks by offset or by time. The caller holds k.mu.
func (k *seeker) seek(target int64, seek func(callbacks.Start) error) bool {
	target = min(max(0, target), 99)
	to := offset(target)
	switch {
	case k.random.IntN(2) == 0:
	case target == 0:
		to = callbacks.Start{From: callbacks.FromEarliest}
	default:
		to = callbacks.Start{From: callbacks.FromTimestamp, Time: k.written[target]}
	}
	err := seek(to)
	k.note("seek from %d to %d (%v): %v", k.owed, target, to.From, err)
	if err == nil {
		k.owed = target
		if k.setup.config.Workers == 0 { // workers have no batches, and may seek without repositioning
			k.outdated = k.place
		}
	}
	if k.setup.api == viaTransact && to.From != callbacks.FromOffset {
		k.allowed = k.highest // see looksUp
	}
	return err == nil
}

// check lets a tick pass, and fails if a commit in it has passed an owed record.
func (k *seeker) check() {
	time.Sleep(seekTick)
	synctest.Wait()
	k.mu.Lock()
	defer k.mu.Unlock()
	got := max(0, k.Committed(group, at(0)).Offset)
	if limit := max(k.allowed, k.inFlight); got != k.committed && got > limit {
		k.t.Fatalf("offset %d was committed, want at most %d", got, limit)
	}
	k.committed = got
	k.inFlight = k.allowed
	k.allowed = k.owed
	if k.looksUp() {
		k.allowed = k.highest
	}
}

// looksUp reports whether a transactional member has yet to learn a seek's offset.
// Until then, batches from before the seek are committed as they were finished.
func (k *seeker) looksUp() bool {
	if k.setup.api != viaTransact || len(k.apps) == 0 {
		return false
	}
	position, _ := k.apps[len(k.apps)-1].consumer.Position(at(0))
	return position < 0
}

// stop stops a member, whose last commit must keep its seeks.
func (k *seeker) stop(a *app) {
	a.stop()
	k.mu.Lock()
	defer k.mu.Unlock()
	got := max(0, k.Committed(group, at(0)).Offset)
	if got != k.owed && k.setup.config.Commits != consumer.CommitManual {
		k.t.Fatalf("the offset after a stop is %d, want %d", got, k.owed)
	}
}
