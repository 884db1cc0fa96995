package brokerfaults_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/offsetstore"
)

// fenced returns an application whose claim has epoch 2, and whose store has another.
func fenced(protocol consumer.GroupProtocol, stored int64) setup {
	s := setup{config: consumer.Config{GroupProtocol: protocol, Failure: consumer.FailurePolicy{Retries: -1}}}
	s.handler = func(_ context.Context, m *consumer.Message) error {
		return &sqlstate.FencedError{Partition: m.At(), Epoch: 2, Current: stored}
	}
	return s
}

func TestLateClaimEndsRun(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
		forEach(t, []api{viaRun, viaBatch}, func(t *testing.T, via api) {
			for _, policy := range []consumer.FailurePolicy{{Retries: -1}, {Then: consumer.ThenSkip}} {
				withOrders(t, 1, 5, func(w *world) {
					s := fenced(protocol, 3)
					s.api, s.config.Failure = via, policy
					a := w.start(s)
					time.Sleep(30 * time.Second)
					if !a.Ended() {
						w.t.Fatal("Run goes on, want it to end")
					}
					err := a.Result()
					if !errors.Is(err, sqlstate.ErrFenced) || !strings.Contains(err.Error(), "restart this member") {
						w.t.Errorf("Run = %v, want ErrFenced and the way out", err)
					}
					if !errors.Is(err, offsetstore.ErrSuperseded) {
						w.t.Errorf("Run = %v, want ErrSuperseded", err)
					}
					w.expectCommitted(at(0), 0)
				})
			}
		})
	})
}

func TestOtherFencingIsRetried(t *testing.T) {
	for name, test := range map[string]struct {
		stored  int64
		ignored []kmsg.Key
	}{
		"the row is gone":         {0, nil},
		"the owner may be former": {3, []kmsg.Key{kmsg.Heartbeat, kmsg.ConsumerGroupHeartbeat}},
	} {
		t.Run(name, func(t *testing.T) {
			forEachProtocol(t, func(t *testing.T, protocol consumer.GroupProtocol) {
				withOrders(t, 1, 0, func(w *world) {
					a := w.startAndWait(fenced(protocol, test.stored))
					w.Ignore(test.ignored...)
					w.Produce(at(0), 1)
					time.Sleep(35 * time.Second)
					failures := eventsOf[consumer.HandlerFailed](a)
					if next := failures[len(failures)-1].Next; next != "retry" {
						w.t.Errorf("the last failure led to %q, want a retry", next)
					}
				})
			})
		})
	}
}
