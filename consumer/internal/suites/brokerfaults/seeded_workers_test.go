package brokerfaults_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// workerSettings holds the random choices for a run that sets Config.Workers.
type workerSettings struct {
	Workers    int // 0 if the run uses no workers
	MaxPending int
	Deferred   bool
	Clean      bool // the run has only graceful changes, so no record may be repeated
}

// cleanActions lists the actions that move partitions or leaders without
// causing a failure.
var cleanActions = []action{{do: (*run).scaleOut}, {do: (*run).scaleIn}, {do: (*run).restart}, {do: (*run).elect}}

// chooseWorkers enables workers for every third seed. It uses a separate random
// source, so that it does not affect the run's other random choices.
func (r *run) chooseWorkers(seed int) {
	if seed%3 != 0 {
		return
	}
	random := rand.New(rand.NewPCG(uint64(seed), 1))
	r.API = viaRun
	r.Manual = false
	r.LateCommits = false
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

// useWorkers configures a handler that is slow for the most frequent key.
// Records have then finished out of order when a partition moves. Some records
// also fail once.
func (r *run) useWorkers(s *setup) {
	s.config.Workers, s.config.Failure.Retries = r.Workers, -1
	s.config.Parallel = consumer.Parallel{
		MaxPending: r.MaxPending,
		Key:        func(m *consumer.Message) []byte { return []byte{keyOf(sim.ID(m.Value))} },
	}
	var failed sync.Map
	work := func(id sim.RecordID) error {
		time.Sleep(r.Work)
		if keyOf(id) == 0 {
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
		return // the record was lost to a truncation or a topic deletion
	}
	for _, offset := range r.unhandled(log, m.Offset) {
		if keyOf(log.Records[offset]) == keyOf(id) {
			r.fail("key order", "offset %d of %s began before %d had finished", m.Offset, name(m.At()), offset)
		}
	}
}
