package brokerfaults_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

func TestTransactStartsWithoutItsCoordinator(t *testing.T) {
	withOrders(t, 1, 5, func(w *world) {
		w.Isolate(0, true)
		w.start(setup{api: viaTransact})
		time.Sleep(2 * time.Minute)
		w.Isolate(0, false)
		w.expectCommitted(at(0), 5)
	})
}

func TestTransactStaysOnItsCluster(t *testing.T) {
	withOrders(t, 2, 5, func(w *world) {
		w.stranger()
		w.startAndWait(setup{api: viaTransact})
		w.Misroute(true, w.Addr(0))
		w.Produce(at(1), 5)
		time.Sleep(8 * time.Second)
		w.Misroute(false, w.Addr(0))
		w.expectCommitted(at(1), 10)
	})
}

// While a transaction is retried, the application seeks back, and gets the
// records that a truncation has put in place of the transaction's input.
func TestRetriedTransactionHidesNoTruncation(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			var failing atomic.Bool
			s := setup{api: viaTransact, config: consumer.Config{GroupProtocol: protocol}}
			s.config.Failure.Retries = -1
			s.handle = func(*consumer.Message) {
				if failing.Load() {
					panic(errSink)
				}
			}
			a := readHundred(w, s)
			w.RefuseCommits(kerr.IllegalGeneration.Code)
			w.expectHandled(10*time.Second, w.Produce(at(0), 10))
			failing.Store(true)
			w.must(a.consumer.Pause(at(0)))
			w.must(a.consumer.Seek(at(0), offset(50)))
			ids := w.ElectUnclean(at(0), 1, 60, 70)
			w.must(a.consumer.Resume(at(0)))
			time.Sleep(5 * time.Second)
			w.RefuseCommits(0)
			w.expectCommitted(at(0), 110)
			a.crash()

			failing.Store(false)
			w.start(s)
			w.expectHandled(2*time.Minute, ids)
		})
	})
}
