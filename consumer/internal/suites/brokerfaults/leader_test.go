package brokerfaults_test

import (
	"testing"
	"time"

	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// A fetch error from the old leader triggers a leader lookup, long before the
// periodic metadata refresh. On Kafka 2.4 the error does not name the new
// leader.
func TestNewLeaderIsFoundAtOnce(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		readHundred(w, setup{})
		for _, leader := range []int32{1, 2, 0} {
			w.Elect(at(0), leader)
			w.expectHandled(time.Second, w.Produce(at(0), 10))
		}
		w.expectNoRepeats()
	})
}

// The broker that is cut off may be the one that supplies the member's metadata.
func TestLeaderThatIsCutOff(t *testing.T) {
	for broker := range int32(3) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 3)
			w.start(setup{})
			time.Sleep(time.Minute)
			w.FreezeMetadata(broker)
			w.Elect(at(int(broker)), (broker+1)%3)
			// The first rotation may lead from a bootstrap address to the same broker.
			w.expectHandled(2*time.Minute+15*time.Second, w.Produce(at(int(broker)), 1))
		})
	}
}
