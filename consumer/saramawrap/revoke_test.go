package saramawrap_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/faultnet"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// patient waits for a failover for longer than any test.
var patient = setup{once: true, failover: time.Hour}

func (a *app) awaitFailoverWait() {
	a.T.Helper()
	embeddedtest.Eventually(a.T, "the member waits for a coordinator", func() bool {
		return a.logs.Count("confirming ownership failed; retrying") > 0
	})
}

func TestOnRevokeAfterAFailover(t *testing.T) {
	r := newRig(t, 1, 0)
	a := r.start("a", patient)
	r.settle(a)

	away := r.refuseHeartbeats(kerr.NotCoordinator)
	a.awaitFailoverWait()
	away.Remove()

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

func TestFailoverWaitOutlastsManyRetries(t *testing.T) {
	r := newRig(t, 1, 0)
	s := patient
	s.adjust = func(c *sarama.Config) { c.Metadata.Retry.Backoff = time.Millisecond }
	a := r.start("a", s)
	r.settle(a)

	// Sarama gives up after one round of retries. The others are the wrapper's.
	round := 1 + r.config().Metadata.Retry.Max
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.NotCoordinator, Count: 5 * round})

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

// A shutdown interrupts a retry. The broker's last error says more than that.
func TestLossHasTheCoordinatorsError(t *testing.T) {
	r := newRig(t, 1, 0)
	var hangs atomic.Bool
	retrying := r.newGate()
	causes := make(chan error, 1)
	s := patient
	s.Callbacks = callbacks.Funcs{OnLost: func(_ context.Context, l *callbacks.Loss) error {
		causes <- l.Err
		return nil
	}}
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.Heartbeat.Int16() && hangs.Load() {
			retrying.pass()
		}
	}))
	r.settle(a)
	r.refuseHeartbeats(kerr.NotCoordinator)
	a.awaitFailoverWait()

	hangs.Store(true)
	<-retrying.reached
	a.Cancel()
	cause := <-causes
	retrying.open()

	if !errors.Is(cause, sarama.ErrNotCoordinatorForConsumer) {
		t.Errorf("Loss.Err = %v, want the coordinator's refusal", cause)
	}
}

// The rebalance has its own time, however long the failover took.
func TestRebalanceAfterAFailover(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 1, 0)
	s := patient
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession }
	var code atomic.Int32
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if request, ok := x.Request.(*kmsg.HeartbeatRequest); ok {
			x.Response = &kmsg.HeartbeatResponse{Version: request.Version, ErrorCode: int16(code.Load())}
		}
	}))
	r.settle(a)

	code.Store(int32(kerr.NotCoordinator.Code))
	a.awaitFailoverWait()
	time.Sleep(shortSession)
	code.Store(int32(kerr.RebalanceInProgress.Code))

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

func TestShutdownDoesNotWaitForAFailover(t *testing.T) {
	for name, stop := range map[string]func(*app){"cancel": func(a *app) { a.Cancel() }, "Close": (*app).stop} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 0)
			a := r.start("a", patient)
			r.settle(a)
			r.refuseHeartbeats(kerr.NotCoordinator)
			a.awaitFailoverWait()

			stop(a)

			r.must(a.Result())
			a.expectSteps("assign setup cleanup lost(failed)")
		})
	}
}

// While Kafka loads a group, it accepts the heartbeats of members that it will
// not know afterwards.
func TestLoadingCoordinatorProvesNothing(t *testing.T) {
	for want, afterwards := range map[string]*kerr.Error{"revoke": nil, "lost(expired)": kerr.UnknownMemberID} {
		t.Run(want, func(t *testing.T) {
			r := newRig(t, 1, 0)
			a := r.start("a", patient)
			r.settle(a)
			loading := embeddedtest.Inject(t, r.cluster.Fake(),
				kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1})

			a.failures <- errStore
			a.awaitFailoverWait()
			if afterwards != nil {
				r.refuseHeartbeats(afterwards)
			}
			loading.Remove()

			r.must(a.Result())
			a.expectSteps("assign setup cleanup " + want)
		})
	}
}

// The fetch only shows that the coordinator has loaded the group.
func TestDeletedTopicGetsOnRevoke(t *testing.T) {
	r := newRig(t, 1, 1)
	a := r.start("a", patient)
	a.WaitRecords(1)

	r.must(r.cluster.Fake().DeleteTopic(r.name))
	a.Cancel()

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

// OnRevoke begins while the member still owns its partition, and its context
// ends before the member's session can.
func TestLastCommitHangs(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 1, 1)
	committing := r.newGate()
	ended := make(chan error, 1)
	s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = shortSession }}
	s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
		if members := r.cluster.Fake().GroupInfo(r.name).Members; len(members) != 1 {
			t.Errorf("the group has %d members in OnRevoke, want this one", len(members))
		}
		<-ctx.Done()
		ended <- ctx.Err()
		return nil
	}}
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		if x.Request.Key() == kmsg.OffsetCommit.Int16() {
			committing.pass()
		}
	}))
	a.WaitRecords(1)

	a.Cancel()
	a.waitFor("revoke")
	err := <-ended
	committing.open()

	if !errors.Is(err, context.Canceled) {
		t.Errorf("the context of OnRevoke ended with %v, want a cancellation before its deadline", err)
	}
}

// A heartbeat may wait for a fetch, and the rebalance does not.
func TestDeadlineAllowsForAFetch(t *testing.T) {
	r := newRig(t, 1, 0)
	limits := make(chan time.Duration, 1)

	// A fetch may take 20 s of the rebalance's minute, which leaves 40 s.
	s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.MaxWaitTime = 20 * time.Second }}
	s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
		deadline, _ := ctx.Deadline()
		limits <- time.Until(deadline)
		return nil
	}}
	s.setup = func(session sarama.ConsumerGroupSession) error {
		r.refuseHeartbeats(kerr.RebalanceInProgress)
		<-session.Context().Done() // so that no fetch begins
		return nil
	}

	r.start("a", s)

	if limit := <-limits; limit > 40*time.Second {
		t.Errorf("OnRevoke has %v, want at most 40s of the rebalance's minute", limit)
	}
}

// Sarama's heartbeats go on after an orderly end, so the session timeout does
// not limit OnRevoke.
func TestOnRevokeGetsTheRebalanceTimeoutAfterAnOrderlyEnd(t *testing.T) {
	const sessionTimeout = 20 * time.Second
	for name, end := range map[string]func(*app){
		"rebalance":           func(a *app) { a.rig.start("b", setup{}) },
		"cancel with a cause": func(a *app) { a.interrupt(errStore) },
		"Close":               (*app).stop,
		"failed claim":        func(a *app) { a.failures <- errStore },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 1)
			var limit time.Duration
			s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = sessionTimeout }}
			s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
				deadline, _ := ctx.Deadline()
				limit = time.Until(deadline)
				return nil
			}}
			a := r.start("a", s)
			a.WaitRecords(1)

			end(a)
			r.must(a.Result())
			a.stop()

			if limit <= sessionTimeout || limit > time.Minute {
				t.Errorf("OnRevoke has %v, want more than %v of the rebalance's minute", limit, sessionTimeout)
			}
		})
	}
}

// Commits that time out hold up each request of the wrapper.
func TestSlowCoordinatorStillConfirms(t *testing.T) {
	tune.Slow(t)
	r := newRig(t, 1, 0)
	var slow atomic.Bool
	s := setup{once: true, adjust: func(c *sarama.Config) {
		c.Consumer.Group.Session.Timeout = 2 * shortSession
		c.Consumer.Group.Heartbeat.Interval = 2 * time.Second
	}}
	a := r.start("a", through(s, func(x *faultnet.Exchange) {
		confirms := x.Request.Key() == kmsg.Heartbeat.Int16() || x.Request.Key() == kmsg.OffsetFetch.Int16()
		if slow.Load() && confirms && !isPeriodic(x.Request) {
			x.Forward()

			// The three requests of a confirmation then take 10.5 s. That is
			// more than the session timeout of 10 s, while each alone takes
			// less.
			x.Wait(3500 * time.Millisecond)
		}
	}))
	r.settle(a)

	slow.Store(true)
	a.Cancel()

	r.must(a.Result())
	a.expectSteps("assign setup cleanup revoke")
}

// The application does not see a session that ends before the wrapper has the
// committed offsets.
func TestCoordinatorGoesBeforeOnAssign(t *testing.T) {
	r := newRig(t, 1, 1)
	var fetches, joins atomic.Int32
	a := r.start("a", through(setup{once: true}, func(x *faultnet.Exchange) {
		switch kmsg.Key(x.Request.Key()) {
		case kmsg.SyncGroup:
			joins.Add(1)
		case kmsg.OffsetFetch:
			if fetches.Add(1) > 1 && joins.Load() == 1 { // the first is Sarama's
				refuse(x, false)
			}
		case kmsg.Heartbeat:
			if fetches.Load() > 1 && joins.Load() == 1 {
				refuse(x, false)
			}
		}
	}))

	a.WaitRecords(1)
	a.expectSteps("assign setup")
}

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
