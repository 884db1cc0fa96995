package brokerfaults_test

import (
	"testing"
	"time"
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
