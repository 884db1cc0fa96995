package brokerfaults_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

func TestRebootstrapReplacesAllConnections(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		simulate(t, sim.Options{}, func(w *world) {
			w.CreateTopic(orders, 6)
			a := w.start(setup{config: consumer.Config{GroupProtocol: protocol}})
			w.expectHandled(time.Minute, w.produceAll(6, 5))
			open := w.Retire()
			w.within(15*time.Second, func() error {
				if n := open(); n > 0 {
					return fmt.Errorf("%d old connections are open", n)
				}
				return nil
			})
			w.expectHandled(5*time.Second, w.produceAll(6, 5))
			w.expectCommitted(at(0), 10)
			w.expectNoRepeats()
			// The member may be briefly unready if a heartbeat has just hit a
			// closed connection.
			w.within(time.Second, a.consumer.Ready)
		})
	})
}

func TestCloseEndsFetchSessions(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		w.CreateTopic(orders, 6)
		a := w.start(setup{})
		w.expectHandled(time.Minute, w.produceAll(6, 5))
		time.Sleep(5 * time.Second)
		before := w.Sessions()
		a.stop()
		if after := w.Sessions(); before != 3 || after != 0 {
			t.Errorf("brokers had %d sessions before Close, and have %d", before, after)
		}
	})
}
