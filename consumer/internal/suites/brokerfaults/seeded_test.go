package brokerfaults_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/load"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

var (
	seeds   = flag.Int("seeds", 0, "number of seeds to run (default 75, and fewer in a sample or with -short)")
	oneSeed = flag.Int("seed", 0, "run only this seed; seeds start at 1")
)

const (
	brokers    = 3
	maxMembers = 4
	steps      = 14

	// Timeouts of the members. They are short so that a run has few fetches.
	sessionTimeout = sim.ConsumerSessionTimeout
	stalledAfter   = 10 * time.Second
	topicInterval  = 5 * time.Second
	fetchMaxWait   = 2 * time.Second
)

// shortSeeds is the number of seeds with -short. It is low because the race
// detector makes each seed ten times slower.
const shortSeeds = 12

var topics = []string{orders, "refunds"}

// TestSeeded runs a group through random schedules of faults. See
// invariants_test.go for what must hold. Every third seed uses the consumer
// protocol.
func TestSeeded(t *testing.T) { playSeeds(t, newRun) }

func playSeeds(t *testing.T, newRun func(seed int) *run) {
	first, last := 1, tune.Cases(300)
	switch {
	case *oneSeed > 0:
		first, last = *oneSeed, *oneSeed
	case *seeds > 0:
		last = *seeds
	case testing.Short():
		last = shortSeeds
	}
	test := t.Name()
	for seed := first; seed <= last; seed++ {
		t.Run(strconv.Itoa(seed), func(t *testing.T) {
			t.Parallel()
			r := newRun(seed)
			simulate(t, sim.Options{
				Brokers: brokers, Kafka24: r.Kafka24, OffsetsByName: r.ByName, OnCommit: r.checkCommit,
				Service: r.Service,
			}, r.play)
			if t.Failed() {
				t.Logf("repeat with: go test ./consumer/internal/suites/brokerfaults -run '%s$' -seed %d -v",
					test, seed)
			}
		})
	}
}

// settings holds the random choices that stay fixed throughout one seed's run.
type settings struct {
	Protocol    consumer.GroupProtocol
	Kafka24     bool
	ByName      bool // commits identify topics by name instead of by id
	Load        bool // members measure load, and use the load assignor in classic groups
	Service     sim.Service
	From        callbacks.From
	Quiet       bool          // one partition has a history, but gets no records for a long time
	SlowStart   time.Duration // how long the first member's OffsetFetch fails
	Manual      bool
	Eager       bool
	NoHandOver  bool
	Revisions   bool // every second member that starts has the next revision
	LateCommits bool // members commit old messages when they get a partition back
	API         api
	Rack        string
	Work        time.Duration // handler time per record
	workerSettings
}

// A run holds the test's state for one seed. Only the test's goroutine draws
// random numbers, and no draw depends on the members' behaviour. The seed
// therefore determines the sequence of faults.
type run struct {
	*world
	settings
	random  *rand.Rand
	actions []action // the actions that this seed uses
	program *program // nil if the application behaves well

	members []*app // the members that should be running
	reader  *app   // a Reader outside the group, which runs for the whole test
	oracle  *reference
	endings map[string]ending // the scheduled ends of active faults, by name
	leaving sync.WaitGroup

	topics     []string // the group's subscription
	begin      callbacks.Start
	quiet      strategy.TopicPartition
	skipped    sim.RecordID // the last record before the start
	stalls     map[strategy.TopicPartition]*stall
	violations sync.Map // the kinds of failure that have already been reported
}

func newRun(seed int) *run {
	r := &run{random: rand.New(rand.NewPCG(uint64(seed), 0)), endings: map[string]ending{}}
	r.settings = settings{
		Kafka24: r.oneIn(4), Manual: r.oneIn(3), Eager: r.oneIn(3), NoHandOver: r.oneIn(4),
		From: pick(r, callbacks.FromLatest, callbacks.FromEarliest, callbacks.FromEarliest),
		API:  pick(r, viaRun, viaRun, viaPoll, viaPoll),
		Rack: pick(r, "", "", sim.Rack(1)),
		Work: pick(r, 0, 0, 20*time.Millisecond),
	}
	if seed%3 == 0 {
		r.Protocol = consumer.GroupProtocolConsumer
		r.Kafka24 = false
		r.Eager = false
	}
	r.ByName, r.Load = seed%5 < 2, seed%7 < 2
	r.Revisions = seed%2 == 0
	r.LateCommits = r.oneIn(2)
	// Each seed omits about half of the actions. The same fault then often
	// occurs several times in a row, and other faults are less likely to hide
	// its effect.
	for len(r.actions) < 2 {
		r.actions = slices.DeleteFunc(slices.Clone(actions), func(a action) bool { return !r.oneIn(2 + a.rarity) })
	}
	r.chooseWorkers(seed)
	return r
}

func (r *run) oneIn(n int) bool { return r.random.IntN(n) == 0 }

func pick[T any](r *run, choices ...T) T { return choices[r.random.IntN(len(choices))] }

func (r *run) play(w *world) {
	r.world = w
	w.verbose = *oneSeed > 0 && testing.Verbose()
	defer r.leaving.Wait()
	r.note("%+v", r.settings)
	if r.program != nil {
		r.note("%+v", r.program.design)
	}
	r.createTopics()
	r.startOracle()
	r.reader = r.start(setup{api: viaReader, outside: &tally{}, maxWait: fetchMaxWait, config: consumer.Config{
		Topics: topics, Rack: r.Rack, StalledAfter: stalledAfter, TopicInterval: topicInterval,
	}})
	for range 1 + r.random.IntN(2) {
		r.join()
	}
	r.awaitStarts()
	for range steps {
		if r.t.Failed() {
			return
		}
		r.produceSome()
		r.pass(pick(r, 0, 0, time.Millisecond, 50*time.Millisecond, 2*time.Second))
		r.stalls = nil
		pick(r, r.actions...).do(r)
		r.pass(time.Duration(r.random.Int64N(pick[int64](r, 1, 20, 1000, 8000, 8000))) * time.Millisecond)
	}
	r.produceSome()
	r.settle()
}

func (r *run) startOracle() {
	r.oracle = r.startReference(topics,
		kgo.FetchMaxWait(fetchMaxWait), kgo.MetadataMaxAge(2*topicInterval), kgo.RequestTimeoutOverhead(5*time.Second))
}

// partitions returns all partitions in a fixed order.
func (r *run) partitions() []strategy.TopicPartition {
	var all []strategy.TopicPartition
	for p := range r.Logs() {
		all = append(all, p)
	}
	slices.SortFunc(all, strategy.TopicPartition.Compare)
	return all
}

func (r *run) produceSome() {
	for _, p := range r.partitions() {
		if r.oneIn(2) && !r.isQuiet(p) {
			r.Produce(p, 1+r.random.IntN(20))
		}
	}
}

// pass lets time pass. It ends faults that are due and checks the members.
func (r *run) pass(d time.Duration) {
	for d > 0 {
		step := min(d, time.Second)
		time.Sleep(step)
		d -= step
		r.endFaults(time.Now())
		if r.program != nil {
			r.program.operate()
		}
		r.checkMembers(step)
	}
}

// join starts one more member.
func (r *run) join() {
	s := setup{api: r.API, maxWait: fetchMaxWait, config: consumer.Config{
		SessionTimeout: sessionTimeout, RebalanceTimeout: 2 * sessionTimeout, StalledAfter: stalledAfter,
		TopicInterval: topicInterval, Topics: r.topics, Rack: r.Rack, HandOver: consumer.HandOver{Off: r.NoHandOver},
		GroupProtocol: r.Protocol, Start: r.begin,
	}}
	if r.SlowStart > 0 && len(r.apps) == 1 { // only the Reader runs yet
		s.wired = failOffsetFetch(0, r.SlowStart)
	}
	if r.Revisions {
		s.config.Revision = strconv.Itoa(len(r.apps) / 2 % 3)
	}
	if r.Manual {
		s.config.Commits = consumer.CommitManual
	}
	s.config.MeasureLoad = r.Load
	switch {
	case r.Eager && r.Load:
		s.config.Assignors = []strategy.Assignor{load.Assignor{}}
	case r.Eager:
		s.config.Assignors = []strategy.Assignor{sticky.Assignor{}}
	case r.Load && r.Protocol != consumer.GroupProtocolConsumer:
		s.config.Assignors = []strategy.Assignor{strategy.Cooperative(load.Assignor{})}
	}
	if r.program != nil {
		r.members = append(r.members, r.program.startInstance(s))
		return
	}
	late := &lateCommitter{first: map[strategy.TopicPartition]*consumer.Message{}}
	if r.LateCommits {
		s.config.Callbacks = callbacks.Funcs{OnAssign: late.assigned}
	}
	s.handle = func(m *consumer.Message) {
		late.keep(m)
		time.Sleep(r.Work)
	}
	if r.Workers > 0 {
		r.useWorkers(&s)
	}
	r.members = append(r.members, r.start(s))
}

// A lateCommitter acts like a worker pool with one very slow job. It commits a
// message after the message's partition has been revoked and assigned again.
type lateCommitter struct {
	mu    sync.Mutex
	first map[strategy.TopicPartition]*consumer.Message
}

func (l *lateCommitter) keep(m *consumer.Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.first[m.At()] == nil {
		l.first[m.At()] = m
	}
}

func (l *lateCommitter) assigned(_ context.Context, a *callbacks.Assignment) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, t := range a.Added {
		for _, partition := range t.Partitions {
			p := strategy.TopicPartition{Topic: t.Topic, Partition: partition}
			if m := l.first[p]; m != nil {
				delete(l.first, p)
				time.AfterFunc(200*time.Millisecond, func() { m.Commit(context.Background()) })
			}
		}
	}
	return nil
}

// fail reports the first violation of each kind.
func (r *run) fail(kind, format string, args ...any) {
	if _, again := r.violations.LoadOrStore(kind, true); !again {
		message := kind + ": " + fmt.Sprintf(format, args...)
		r.note("FAILED %s", message)
		r.t.Error(message)
	}
}
