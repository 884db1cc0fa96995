package brokerfaults_test

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/twmb/franz-go/pkg/kmsg"

	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/reusetest"
	"github.com/assignkit/assignkit/strategy"
)

// A sweepPace holds the timers of a story.
type sweepPace struct {
	session, heartbeat, fetchWait, refresh time.Duration
}

var (
	// usualPace has the defaults, but for a longer wait that saves idle
	// fetches.
	usualPace = sweepPace{45 * time.Second, 3 * time.Second, 8 * time.Second, 10 * time.Second}
	// slowPace makes hours cheap.
	slowPace = sweepPace{3 * time.Minute, time.Minute, time.Minute, 10 * time.Minute}
)

// A sweepRun is one playing of a scenario, with at most one fault.
type sweepRun struct {
	*world
	sweepScenario
	pace       sweepPace
	target     string      // the request that is to fail
	fault      *sweepFault // nil in the run that finds the requests
	background sync.WaitGroup
	over       chan struct{} // closed when the story and its checks have ended

	// The cluster calls the run with its own mutex held, so never call the
	// cluster with this one held.
	mu           sync.Mutex
	requests     requestNamer
	struck       time.Time // when the fault was injected
	struckKey    kmsg.Key
	struckBody   kmsg.Request
	struckSender *sweepProcess
	processes    map[string]*sweepProcess // by name
	roles        map[string]*sweepProcess // the latest process of each role
	fed          []strategy.TopicPartition
	sweepLedger
}

// sweepZstd returns the encoder that all runs share. Call it outside a bubble.
var sweepZstd = sync.OnceValue(func() *zstd.Encoder {
	encoder, _ := zstd.NewWriter(nil) // only an option can fail
	encoder.EncodeAll([]byte("its channel must be made outside the bubble"), nil)
	return encoder
})

// play runs the story once and checks it.
func (s sweepScenario) play(t *testing.T, total *sweepTotal, target string, fault *sweepFault) *sweepRun {
	r := &sweepRun{
		sweepScenario: s, pace: cmp.Or(s.story.pace, usualPace), target: target, fault: fault,
		requests:  requestNamer{repeats: map[string]int{}, numbers: map[string]int{}},
		processes: map[string]*sweepProcess{}, roles: map[string]*sweepProcess{},
		sweepLedger: newSweepLedger(),
	}
	defer total.add(t, r)
	o := sim.Options{
		Brokers: 2, RefuseSilent: true, ConsumerSession: r.pace.session, ConsumerHeartbeat: r.pace.heartbeat,
		Intercept: r.intercept, OnCommit: r.stored, OnResult: r.resulted,
	}
	if s.mode.reuses() {
		o.Record = reusetest.Record
	}
	if s.mode == modeReuseBatches {
		o.Zstd = sweepZstd()
	}
	simulate(t, o, func(w *world) {
		r.world = w
		r.over = make(chan struct{})
		w.verbose = *sweepLog
		w.CreateTopic(sweepResults, 1)
		defer r.tearDown()
		r.background.Go(r.watchWaits)
		s.story.play(r)
		r.finish()
	})
	return r
}

// finish lets the fault take its course, stops the members and checks the end.
func (r *sweepRun) finish() {
	r.scene("")
	if struck := r.struckAt(); !struck.IsZero() {
		time.Sleep(time.Until(struck.Add(max(r.fault.Delay+patienceAfterFault, 20*time.Second))))
	}
	r.awaitRecords()
	r.checkFalls()
	for _, role := range r.running() {
		r.stop(role)
	}
	r.checkFalls()
	r.checkRecords()
	r.checkWaits()
	r.reportViolations()
}

func (r *sweepRun) tearDown() {
	close(r.over)
	r.mu.Lock()
	processes := slices.Collect(maps.Values(r.processes))
	r.mu.Unlock()
	for _, p := range processes {
		p.network.Cut()
		p.cancel()
	}
	r.background.Wait()
}

func (r *sweepRun) struckAt() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.struck
}

// sleep waits, and reports whether the run goes on.
func (r *sweepRun) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-r.over:
		return false
	}
}

// The methods below, with start and stop, are the steps of a story.

// scene begins a part of the story whose requests are swept. Requests before
// the first scene, or in a scene without a name, are not.
func (r *sweepRun) scene(name string) {
	r.note("scene %q", name)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.requests.scene = name
}

// oldTopic creates a topic with records that the group need not read.
func (r *sweepRun) oldTopic(topic string, partitions int) {
	r.CreateTopic(topic, partitions)
	for _, p := range r.feedTopic(topic, 0, partitions) {
		r.Produce(p, oldRecords)
	}
}

const oldRecords = 10

// readTopic creates a topic that earlier members have read to its end.
func (r *sweepRun) readTopic(topic string, partitions int) {
	r.oldTopic(topic, partitions)
	for n := range int32(partitions) {
		p := strategy.TopicPartition{Topic: topic, Partition: n}
		r.SetCommitted(group, p, oldRecords, "")
		r.stored(sim.Commit{Client: "an earlier member", Partition: p, After: sim.Offset{Offset: oldRecords}})
	}
}

// newTopic creates a topic that the group must read from its beginning.
func (r *sweepRun) newTopic(topic string, partitions int) {
	r.CreateTopic(topic, partitions)
	r.appeared(r.feedTopic(topic, 0, partitions))
}

// growTopic adds partitions, which the group must read from their beginning.
func (r *sweepRun) growTopic(topic string, from, to int) {
	r.AddPartitions(topic, to-from)
	r.appeared(r.feedTopic(topic, from, to))
}

// feedTopic includes partitions in the writes from now on.
func (r *sweepRun) feedTopic(topic string, from, to int) (parts []strategy.TopicPartition) {
	r.note("%s has %d partitions", topic, to)
	for n := from; n < to; n++ {
		parts = append(parts, strategy.TopicPartition{Topic: topic, Partition: int32(n)})
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.fed = append(r.fed, parts...)
	return parts
}

// write appends a record to each partition.
func (r *sweepRun) write() {
	r.note("a record is written to each partition")
	r.mu.Lock()
	parts := r.fed
	r.mu.Unlock()
	for _, p := range parts {
		r.writeTo(p, false)
	}
}

// writeTo appends a record. An echo is a record that a handler writes.
func (r *sweepRun) writeTo(p strategy.TopicPartition, echo bool) {
	id := r.Produce(p, 1)[0]
	r.written(sweepOffset{p, int64(slices.Index(r.Log(p).Records, id))}, id, echo)
}

// quiet lets a long time pass without records. It ends early after the fault.
func (r *sweepRun) quiet(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end) && r.struckAt().IsZero(); {
		time.Sleep(10 * time.Second)
	}
}

// downtime lets time pass in which the story itself keeps records waiting.
func (r *sweepRun) downtime(d time.Duration) {
	r.mu.Lock()
	r.downUntil = time.Now().Add(d)
	r.mu.Unlock()
	time.Sleep(d)
}

// running returns the roles that the story has not stopped.
func (r *sweepRun) running() (roles []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Sorted(maps.Keys(r.roles))
}

// processName returns "a" for the first process of that role, then "a2".
func (r *sweepRun) processName(role string) string {
	name := role
	for n := 2; r.processes[name] != nil; n++ {
		name = fmt.Sprint(role, n)
	}
	return name
}
