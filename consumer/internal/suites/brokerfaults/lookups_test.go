package brokerfaults_test

import (
	"context"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/strategy"
)

// While one broker does not respond, a reader still starts to read a new
// partition that another broker leads.
func TestSilentLeaderDelaysNoOtherRange(t *testing.T) {
	simulate(t, sim.Options{Brokers: 2}, func(w *world) {
		w.CreateTopic(orders, 2)
		w.Elect(at(0), 0)
		w.Elect(at(1), 1)
		w.Isolate(1, true)
		var read tally
		w.start(setup{api: viaReader, outside: &read, config: consumer.Config{TopicInterval: time.Second}})
		first := w.Produce(at(0), 1)
		w.within(10*time.Second, func() error { return read.hasAll(first) })
		w.AddPartitions(orders, 1)
		w.Elect(at(2), 0)
		added := w.Produce(at(2), 1)
		w.within(5*time.Second, func() error { return read.hasAll(added) })
	})
}

func TestAssignmentListsOffsetsAfterElections(t *testing.T) {
	onEachService(t, func(w *world) {
		w.CreateTopic(orders, 2)
		w.produceAll(2, 5)
		ctx, cancel := context.WithTimeout(w.t.Context(), time.Minute)
		defer cancel()
		var found map[strategy.TopicPartition]int64
		var err error
		list := func(ctx context.Context, a *callbacks.Assignment) error {
			defer cancel()
			w.Elect(at(0), 0) // only the epoch changes
			w.Elect(at(1), 2)
			found, err = a.ListOffsets(ctx, callbacks.Start{From: callbacks.FromLatest})
			return nil
		}
		w.start(setup{config: consumer.Config{Callbacks: callbacks.Funcs{OnAssign: list}}})
		<-ctx.Done()
		if err != nil || found[at(0)] != 5 || found[at(1)] != 5 {
			w.t.Errorf("ListOffsets = %v, %v; want 5 for both partitions", found, err)
		}
	})
}
