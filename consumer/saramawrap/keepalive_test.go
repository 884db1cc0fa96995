package saramawrap_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// Sarama's heartbeats fail for good while a claim drains. OnRevoke then takes
// longer than the session timeout.
func TestMemberStaysInTheGroupDuringOnRevoke(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 1, 1)
	draining, givenUp := r.newGate(), r.newGate()
	var cuts atomic.Int32
	s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession }}
	s.handle = func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage) { draining.pass() }
	s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
		select {
		case <-ctx.Done():
			t.Errorf("the context of OnRevoke ended with %v, want it live", context.Cause(ctx))
		case <-time.After(shortSession + time.Second):
		}
		if members := r.cluster.Fake().GroupInfo(r.name).Members; len(members) != 1 {
			t.Errorf("the group has %d members at the end of OnRevoke, want this one", len(members))
		}
		return nil
	}}
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.Heartbeat.Int16() && cuts.Load() > 0 {
			x.Refuse(kerr.UnknownServerError.Code) // Sarama does not retry it
			cuts.Store(0)
			givenUp.reach()
		}
	}))
	<-draining.reached

	a.Cancel()
	cuts.Store(1)
	<-givenUp.reached
	draining.open()

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

func TestOnRevokeEndsWithTheOwnership(t *testing.T) {
	for _, refusal := range []*kerr.Error{kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.NotCoordinator} {
		t.Run(refusal.Message, func(t *testing.T) {
			if refusal == kerr.NotCoordinator {
				tune.Slow(t) // it waits for the session timeout
			}
			r := newRig(t, 1, 1)
			ended := make(chan error, 1)
			s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession }}
			s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
				r.refuseHeartbeats(refusal)
				<-ctx.Done()
				ended <- ctx.Err()
				return nil
			}}
			a := r.start("a", s)
			a.WaitRecords(1)

			a.Cancel()

			if err := <-ended; !errors.Is(err, context.Canceled) {
				t.Errorf("the context of OnRevoke ended with %v, want a cancellation before its deadline", err)
			}
		})
	}
}
