package brokerfaults_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

// stallLimit is the default StalledAfter plus some time to reconnect.
const stallLimit = 35 * time.Second

// readThree starts an application, and waits until it has read and committed
// three partitions.
func readThree(w *world, s setup) *app {
	w.t.Helper()
	w.CreateTopic(orders, 3)
	a := w.start(s)
	w.expectHandled(10*time.Second, w.produceAll(3, 10))
	for p := range 3 {
		w.expectCommitted(at(p), 10)
	}
	return a
}

func readdressAll(w *world) {
	for broker := range int32(3) {
		w.Readdress(broker)
	}
}

func TestAllBrokersGetNewAddresses(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			a := readThree(w, setup{api: via})
			readdressAll(w)
			a.network.Silence() // connections to the bootstrap address stop responding too
			took := w.expectHandled(stallLimit, w.produceAll(3, 10))
			w.t.Logf("reading resumed after %v", took)
			time.Sleep(stallLimit)
			for p := range 3 {
				w.expectCommitted(at(p), 20)
			}
		})
	})
}

func TestSilentConnection(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		for _, key := range []kmsg.Key{kmsg.Fetch, kmsg.Metadata, kmsg.ListOffsets, kmsg.OffsetCommit, kmsg.Heartbeat} {
			t.Run(key.Name(), func(t *testing.T) {
				simulate(t, sim.Options{}, func(w *world) {
					a := readThree(w, setup{api: via})
					a.network.Silence(key)
					w.Elect(at(0), 2) // a leader change forces metadata and offset requests
					took := w.expectHandled(stallLimit, w.produceAll(3, 10))
					time.Sleep(stallLimit - took)
					for p := range 3 {
						w.expectCommitted(at(p), 20)
					}
					time.Sleep(time.Minute)
					a.expectNoLoss()
					w.expectNoRepeats()
				})
			})
		}
	})
}

// The final commit must be retried on a new connection, instead of waiting on a
// dead connection until CloseTimeout.
func TestCloseWithSilentCommitConnection(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		a := readThree(w, setup{})
		a.network.Silence(kmsg.OffsetCommit)
		w.expectHandled(time.Second, w.produceAll(3, 10))
		a.stop()
		for p := range 3 {
			w.expectCommitted(at(p), 20)
		}
	})
}

func TestCloseWithSilentCluster(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			a := readThree(w, setup{api: via})
			w.expectHandled(time.Second, w.produceAll(3, 10))
			for broker := range int32(3) {
				w.Isolate(broker, true)
			}
			time.Sleep(15 * time.Second)
			began := time.Now()
			a.close() // ignore the error, because shutdown may time out
			<-a.Done
			if took := time.Since(began); took > 31*time.Second {
				w.t.Errorf("Close took %v; CloseTimeout is 30s", took)
			}
		})
	})
}

func TestFollowerLeavesInSyncSet(t *testing.T) {
	forEach(t, []api{viaRun, viaReader}, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			readHundred(w, setup{api: via, config: consumer.Config{Rack: sim.Rack(1)}})
			time.Sleep(time.Second)
			w.StopReplication(at(0))
			// The default TopicInterval is 10 s.
			if w.expectHandled(12*time.Second, w.Produce(at(0), 10)) < time.Second {
				w.t.Error("the records came at once, so the follower was not in use")
			}
			w.expectNoRepeats()
		})
	})
}
