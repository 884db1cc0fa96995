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
