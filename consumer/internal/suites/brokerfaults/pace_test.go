package brokerfaults_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// likeSarama gives franz-go the MaxWait that the consumer has by default.
var likeSarama = kgo.FetchMaxWait(500 * time.Millisecond)

// readUnderQuota reads a backlog that takes about a minute at the quota's rate.
// It checks that the member stays ready.
func readUnderQuota(w *world) *app {
	w.t.Helper()
	a := readThree(w, setup{})
	w.SetQuota(1000)
	ids := w.produceAll(3, 500)
	w.within(2*time.Minute, func() error {
		if err := a.consumer.Ready(); err != nil {
			w.t.Fatalf("not ready under a quota: %v", err)
		}
		return w.handled.hasAll(ids)
	})
	if a.network.Traffic().Throttled == 0 {
		w.t.Fatal("no fetch was throttled")
	}
	return a
}

func TestQuotaSlowsDownWithoutErrors(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		a := readUnderQuota(w)
		if events := eventsOf[consumer.ReadTrouble](a); len(events) > 0 {
			w.t.Errorf("throttling was reported as %+v", events[0])
		}
		if events := eventsOf[consumer.BrokerTrouble](a); len(events) > 0 {
			w.t.Errorf("throttling was reported as %+v", events[0])
		}
		w.expectNoRepeats()
	})
}

// The broker withholds a response that exceeds the remaining quota. Steady
// traffic on one partition uses part of the quota, but must not block another
// partition's backlog forever.
func TestBacklogIsReadBesideSteadyTrafficUnderAQuota(t *testing.T) {
	simulate(t, sim.Options{Brokers: 1, RecordBytes: 1000}, func(w *world) {
		w.CreateTopic(orders, 2)
		w.start(setup{})
		w.expectHandled(10*time.Second, w.produceAll(2, 1))
		w.SetQuota(10_000)
		var backlog []sim.RecordID
		for second := range 220 {
			w.Produce(at(0), 3)
			if second == 20 {
				for range 100 {
					backlog = append(backlog, w.Produce(at(1), 5)...)
				}
			}
			time.Sleep(time.Second)
		}
		w.expectHandled(time.Second, backlog)
	})
}

func TestTieredReadsKeepPaceWithFranzGo(t *testing.T) {
	tune.Slow(t)
	simulate(t, sim.Options{RecordBytes: 10_000}, func(w *world) {
		const partitions = 12
		w.CreateTopic(orders, partitions)
		ids := w.produceAll(partitions, 300) // each partition needs three remote reads
		for p := range partitions {
			w.Offload(at(p), 300*time.Millisecond)
		}
		franz := w.startReference([]string{orders}, likeSarama)
		want := w.within(20*time.Second, func() error { return franz.read.hasAll(ids) })

		w.start(setup{})
		got := w.expectHandled(20*time.Second, ids) - sim.InitialRebalanceDelay
		w.t.Logf("the consumer took %v, franz-go %v", got, want)
		if got > want*5/4 {
			w.t.Errorf("the consumer took %v, franz-go %v", got, want)
		}
	})
}

// With 100 records a second across 2,000 partitions, requests stay small only
// if the consumer uses incremental fetch sessions.
func TestSparseTrafficSendsFewBytes(t *testing.T) {
	tune.Slow(t)
	simulate(t, sim.Options{}, func(w *world) {
		const partitions = 2000
		w.CreateTopic(orders, partitions)
		a := w.start(setup{})
		franz := w.startReference([]string{orders}, likeSarama)
		time.Sleep(10 * time.Second)

		ours, theirs := a.network.Traffic().Bytes, franz.network.Traffic().Bytes
		var ids []sim.RecordID
		for i := range 500 {
			ids = append(ids, w.Produce(at(i*37%partitions), 1)...)
			time.Sleep(10 * time.Millisecond)
		}
		w.expectHandled(time.Second, ids)
		w.within(time.Second, func() error { return franz.read.hasAll(ids) })
		ours, theirs = a.network.Traffic().Bytes-ours, franz.network.Traffic().Bytes-theirs
		w.t.Logf("the consumer sent %d bytes, franz-go %d", ours, theirs)
		if ours > theirs*3/2 {
			w.t.Errorf("the ratio is %.1f, want at most 1.5", float64(ours)/float64(theirs))
		}
	})
}
