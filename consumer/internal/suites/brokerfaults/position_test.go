package brokerfaults_test

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Each call of Pause wakes the partition's goroutine, which has a record ready.
// An application that stored a position past that record would lose it.
func TestPausedPositionPassesNoRecord(t *testing.T) {
	tune.Slow(t)
	forEach(t, []api{viaRun, viaBatch, viaPoll, viaTransact, "workers"}, func(t *testing.T, via api) {
		withOrders(t, 1, 10, func(w *world) {
			s := setup{api: via}
			if via == "workers" {
				s = setup{config: consumer.Config{Workers: 4}}
			}
			a := w.startAndWait(s)
			w.expectCommitted(at(0), 10)
			w.must(a.consumer.Pause(at(0)))
			w.Produce(at(0), 10)
			time.Sleep(time.Second)
			var done atomic.Bool
			var pausing sync.WaitGroup
			defer pausing.Wait()
			defer done.Store(true)
			pausing.Go(func() {
				for !done.Load() {
					_ = a.consumer.Pause(at(0)) // the first call was checked
					runtime.Gosched()
				}
			})
			for range 200_000 {
				got, err := a.consumer.Position(at(0))
				if got != 10 || err != nil {
					t.Errorf("Position = %d, %v; want 10", got, err)
					return
				}
			}
		})
	})
}

func TestPausedPositionFollowsTruncation(t *testing.T) {
	forEach(t, consumerAPIs, func(t *testing.T, via api) {
		simulate(t, sim.Options{}, func(w *world) {
			a := readHundred(w, setup{api: via})
			w.ElectUnclean(at(0), 1, 60, 0)
			time.Sleep(10 * time.Second)
			w.must(a.consumer.Pause(at(0)))
			w.Produce(at(0), 10)
			time.Sleep(10 * time.Second)
			got, err := a.consumer.Position(at(0))
			if got != 60 || err != nil {
				t.Errorf("Position = %d, %v; want 60", got, err)
			}
		})
	})
}
