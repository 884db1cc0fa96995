package brokerfaults_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/consumer/internal/brokerfaults"
)

// workerSettings are the choices of a run whose members have workers.
type workerSettings struct {
	Workers    int // 0 in other runs
	MaxPending int
	Deferred   bool
	Clean      bool // no fault may repeat a record
}

// cleanActions move partitions and leaders, and break nothing.
var cleanActions = []action{{do: (*run).scaleOut}, {do: (*run).scaleIn}, {do: (*run).restart}, {do: (*run).elect}}

// chooseWorkers gives every third seed workers. It has its own random numbers, so
// that it leaves the other seeds alone.
func (r *run) chooseWorkers(seed int) {
	if seed%3 != 0 {
		return
	}
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	r.API, r.Manual, r.LateCommits = viaRun, false, false
	r.workerSettings = workerSettings{
		Workers: 2 + random.IntN(7), MaxPending: 10 * random.IntN(3),
		Deferred: random.IntN(2) == 0, Clean: random.IntN(3) == 0,
	}
	if r.Clean {
		r.actions = cleanActions
	}
}

// keyOf gives half of the records the hot key 0.
func keyOf(id sim.RecordID) byte { return byte(id % 2 * (id % 8)) }

// useWorkers makes the hot key slow, so that moves find finished records beyond
// unfinished ones. Some records fail once.
func (r *run) useWorkers(s *setup) {
	s.config.Workers, s.config.Failure.Retries = r.Workers, -1
	s.config.Parallel = consumer.Parallel{
		MaxPending: r.MaxPending,
		Key:        func(m *consumer.Message) []byte { return []byte{keyOf(sim.ID(m.Value))} },
	}
	var failed sync.Map
	work := func(id sim.RecordID) error {
		if time.Sleep(r.Work); keyOf(id) == 0 {
			time.Sleep(700 * time.Millisecond)
		}
		if _, before := failed.LoadOrStore(id, true); id%11 == 0 && !before {
			return errSink
		}
		r.handled.add(id)
		return nil
	}
	s.handler = func(_ context.Context, m *consumer.Message) error {
		r.checkOrder(m)
		id := sim.ID(m.Value)
		if !r.Deferred || id%3 == 0 {
			return work(id)
		}
		ack := m.Defer()
		go func() { ack(work(id)) }()
		return nil
	}
}

// checkOrder checks that some owner has finished the earlier records of a key.
func (r *run) checkOrder(m *consumer.Message) {
	id, log := sim.ID(m.Value), r.Logs()[m.At()]
	if r.Clean && r.handled.hasAll([]sim.RecordID{id}) == nil {
		r.fail("record repeated in a clean move", "offset %d of %s", m.Offset, name(m.At()))
	}
	if m.Offset >= log.End() || log.Records[m.Offset] != id {
		return // it was truncated or deleted
	}
	for _, offset := range r.unhandled(log, m.Offset) {
		if keyOf(log.Records[offset]) == keyOf(id) {
			r.fail("key order", "offset %d of %s began before %d had finished", m.Offset, name(m.At()), offset)
		}
	}
}
