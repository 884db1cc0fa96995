package brokerfaults_test

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/roundrobin"
	"github.com/assignkit/assignkit/strategy"
)

// forEachGroupAndAPI runs a test for each delivery in each kind of group. The
// topic has four partitions.
func forEachGroupAndAPI(t *testing.T, test func(w *world, s setup)) {
	groups := map[string]consumer.Config{
		"cooperative": {},
		"eager":       {Assignors: []strategy.Assignor{roundrobin.Assignor{}}},
		"consumer":    {GroupProtocol: consumer.GroupProtocolConsumer},
	}
	for _, kind := range slices.Sorted(maps.Keys(groups)) {
		for _, via := range []api{viaRun, viaBatch, viaPoll, viaTransact, "Workers"} {
			t.Run(kind+"/"+string(via), func(t *testing.T) {
				tune.Sample(t)
				s := setup{api: via, config: groups[kind]}
				if via == "Workers" {
					s.config.Workers = 2
				}
				simulate(t, sim.Options{}, func(w *world) {
					w.CreateTopic(orders, 4)
					test(w, s)
				})
			})
		}
	}
}

// expectHeld checks that none of the records is handled in a minute, and that
// the ready member shows so many paused partitions.
func (a *app) expectHeld(ids []sim.RecordID, partitions int) {
	t := a.world.t
	t.Helper()
	time.Sleep(time.Minute)
	if n := len(ids) - len(a.world.handled.missing(ids)); n > 0 {
		t.Errorf("%d records were handled during the pause, want none", n)
	}
	paused := slices.DeleteFunc(a.consumer.Stats().Partitions, func(p consumer.PartitionStats) bool {
		return !p.Paused
	})
	if err := a.consumer.Ready(); len(paused) != partitions || err != nil {
		t.Errorf("%d partitions are paused, and Ready = %v; want %d and nil", len(paused), err, partitions)
	}
}

func TestPauseAllOutlastsARebalance(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		a := w.start(s)
		b := w.start(s)
		time.Sleep(settled)
		w.expectHandled(time.Minute, w.produceAll(4, 5))
		a.consumer.PauseAll()
		b.stop()
		ids := w.produceAll(4, 5)
		a.expectHeld(ids, 4)
		a.consumer.ResumeAll()
		w.expectHandled(time.Second, ids)
		w.expectNoRepeats()
	})
}

func TestPauseAllBeforeRunKeepsSinglePauses(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		single := w.Produce(at(0), 5)
		other := w.Produce(at(1), 5)
		s.built = (*consumer.Consumer).PauseAll
		a := w.start(s)
		time.Sleep(settled)
		w.must(a.consumer.Pause(at(0), at(1)))
		w.must(a.consumer.Resume(at(1)))
		a.expectHeld(slices.Concat(single, other), 4)
		a.consumer.ResumeAll()
		w.expectHandled(time.Second, other)
		a.expectHeld(single, 1)
		w.must(a.consumer.Resume(at(0)))
		w.expectHandled(time.Second, single)
	})
}

func TestPausedMemberStoresItsStart(t *testing.T) {
	forEachGroupAndAPI(t, func(w *world, s setup) {
		s.config.Start = latest
		paused := s
		paused.built = (*consumer.Consumer).PauseAll
		a := w.start(paused)
		time.Sleep(settled)
		ids := w.produceAll(4, 5)
		time.Sleep(settled)
		a.stop()
		w.start(s)
		w.expectHandled(time.Minute, ids)
	})
}

func TestPauseAllOutlastsAMoveToAnotherCluster(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		a := readThree(w, setup{})
		a.consumer.PauseAll()
		w.neighbour(sim.Options{})
		w.Misroute(true, w.addrs()...)
		time.Sleep(moveLimit)
		a.expectHeld(w.foreign(orders), 3)
		a.consumer.ResumeAll()
		w.expectHandled(time.Second, w.foreign(orders))
	})
}

func TestWorkersAtTheirLimitStayReadyWhilePaused(t *testing.T) {
	withOrders(t, 1, 20, func(w *world) {
		cfg := keyed(2, 1)
		cfg.Parallel.MaxPending = 5
		cfg.Failure.Retries = -1
		a := w.startWith(setup{config: cfg}, func(*consumer.Consumer, *consumer.Message) error { return errSink })
		time.Sleep(time.Minute)
		w.expectWrapped(a.consumer.Ready(), errSink)
		a.consumer.PauseAll()
		time.Sleep(time.Minute)
		w.expectWrapped(a.consumer.Ready())
	})
}
