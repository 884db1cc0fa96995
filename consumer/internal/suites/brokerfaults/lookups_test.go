package brokerfaults_test

import (
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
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
