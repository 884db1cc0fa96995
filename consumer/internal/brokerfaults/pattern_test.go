package brokerfaults_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

func TestNewTopicOfPatternRevokesNothing(t *testing.T) {
	simulate(t, sim.Options{}, func(w *world) {
		var revocations atomic.Int32
		w.CreateTopic(orders, 8)
		for range 4 {
			w.start(setup{config: consumer.Config{
				GroupProtocol: consumer.GroupProtocolConsumer,
				Topics:        []string{}, Pattern: consumer.Pattern{Match: []string{"orders.*"}},
				Callbacks: callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
					revocations.Add(1)
					return nil
				}},
			}})
			time.Sleep(2300 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		epoch := func() int32 {
			ended := eventsOf[consumer.RebalanceEnded](w.apps[0])
			return ended[len(ended)-1].Generation
		}
		before := epoch()
		revocations.Store(0)
		w.expectHandled(20*time.Second, createAndWrite(w, "orders-eu"))
		time.Sleep(2 * time.Minute)
		if epochs, n := epoch()-before, revocations.Load(); epochs != 1 || n > 0 {
			t.Errorf("the topic cost %d epochs and %d revocations", epochs, n)
		}
	})
}
