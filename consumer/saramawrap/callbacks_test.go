package saramawrap_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"log/slog"
	"maps"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/callbacks/sqlstate"
	"github.com/assignkit/assignkit/consumer/internal/apitest"
	"github.com/assignkit/assignkit/internal/testkit/callbacktest"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/strategy"
)

// Guarantee 1.
func TestCallbacksSurroundTheSession(t *testing.T) {
	r := newRig(t, 2, 3)
	r.commit(1, 3, "done")
	var s setup
	s.Callbacks = callbacks.Funcs{
		OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			want := map[strategy.TopicPartition]callbacks.Offset{r.at(1): {Offset: 3, Metadata: "done"}}
			if !maps.Equal(a.Committed, want) {
				t.Errorf("Committed = %v, want %v", a.Committed, want)
			}
			return nil
		},
		OnRevoke: func(_ context.Context, x *callbacks.Revocation) error {
			if want := map[strategy.TopicPartition]int64{r.at(0): 3}; !maps.Equal(x.Positions, want) {
				t.Errorf("Positions = %v, want %v", x.Positions, want)
			}
			if got := r.committed(0).Offset; got != 3 {
				t.Errorf("the committed offset in OnRevoke = %d, want 3", got)
			}
			return nil
		},
	}

	a := r.start("a", s)
	a.WaitRecords(3)
	a.stop()

	a.expectSteps("assign setup cleanup revoke")
	if n := a.Marks["assign orders-0 orders-1"]; n != 0 {
		t.Errorf("%d records came before OnAssign, want none", n)
	}
}

// Guarantees 1, 2 and 4: the group waits for OnRevoke, heartbeats go on, and
// the member retains nothing.
func TestNextOwnerWaitsForOnRevoke(t *testing.T) {
	r := newRig(t, 2, 0)
	revoking := r.newGate()
	var s setup
	s.Callbacks = callbacks.Funcs{OnRevoke: func(_ context.Context, x *callbacks.Revocation) error {
		if len(x.Current) > 0 {
			t.Errorf("Current = %v, want none", x.Current)
		}
		revoking.pass()
		return nil
	}}
	a := r.start("a", s)
	r.settle(a)
	b := r.start("b", setup{})
	<-revoking.reached

	var beats atomic.Int32
	r.cluster.Fake().ControlKey(kmsg.Heartbeat.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		beats.Add(1)
		return nil, nil, false
	})
	embeddedtest.Eventually(t, "heartbeats during OnRevoke", func() bool { return beats.Load() > 3 })
	b.expectSteps("")

	revoking.open()
	r.settle(a, b)
	a.expectSteps("assign setup cleanup revoke assign setup")
}

// Guarantee 2: a callback that ignores its deadline holds up later callbacks,
// but not Consume.
func TestOneCallbackAtATime(t *testing.T) {
	r := newRig(t, 1, 1)
	assigning := r.newGate()
	s := setup{once: true}

	// OnAssign's deadline comes from this timeout, and the test waits for it.
	s.adjust = func(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = 2 * time.Second }
	s.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		assigning.pass()
		return nil
	}}
	a := r.start("a", s)

	if err := a.Result(); !errors.Is(err, callbacks.ErrTimeout) {
		t.Errorf("Consume = %v, want ErrTimeout", err)
	}
	a.expectSteps("assign")

	assigning.open()
	a.stop()
	a.expectSteps("assign lost(late)")
}

var errStore = errors.New("the store is down")

var failures = map[string]func() error{
	"error": func() error { return errStore },
	"panic": func() error { panic(errStore) },
	"Goexit": func() error {
		runtime.Goexit()
		return nil
	},
}

// Guarantees 3, 5 and 6.
func TestFailedOnAssignIsRevokedAndRetried(t *testing.T) {
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 3)
			var failed atomic.Bool
			var s setup
			s.Callbacks = callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
				if failed.Swap(true) {
					return nil
				}
				return errors.Join(a.SetStart(r.at(0), callbacks.Start{From: callbacks.FromLatest}), fail())
			}}
			a := r.start("a", s)

			a.WaitRecords(3) // the failed call's start does not apply
			a.expectSteps("assign revoke error: assign setup")
		})
	}
}

// Guarantee 3.
func TestFailedOnRevokeIsOnlyLogged(t *testing.T) {
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 2, 3)
			var s setup
			s.Callbacks = callbacks.Funcs{OnRevoke: func(context.Context, *callbacks.Revocation) error {
				return fail()
			}}
			a := r.start("a", s)
			a.WaitRecords(6)

			r.settle(a, r.start("b", setup{}))

			a.expectSteps("assign setup cleanup revoke assign setup")
			if n := a.logs.Count(`ERROR msg="revoking partitions failed"`); n != 1 {
				t.Errorf("the failure was logged %d times, want once", n)
			}
		})
	}
}

// Guarantee 5.
func TestFailedSetupStillGetsOnRevoke(t *testing.T) {
	r := newRig(t, 1, 1)
	a := r.start("a", setup{once: true, setup: func(sarama.ConsumerGroupSession) error { return errStore }})

	if err := a.Result(); !errors.Is(err, errStore) {
		t.Errorf("Consume = %v, want the error of Setup", err)
	}
	a.expectSteps("assign setup cleanup revoke")
}

// Guarantee 5. Sarama's example exits on an error from Consume, and waits for
// the first Setup.
func TestSessionEndsDuringOnAssign(t *testing.T) {
	refuse := func(code *kerr.Error, hits int) func(*app) {
		return func(a *app) {
			refused := a.rig.refuseHeartbeats(code)
			embeddedtest.Eventually(a.T, "the member has learnt of it", func() bool { return refused.Hits() >= hits })
		}
	}

	tests := map[string]struct {
		end  func(*app)
		want string // the last callback
	}{
		"cancel":    {end: func(a *app) { a.Cancel() }, want: "revoke"},
		"rebalance": {end: refuse(kerr.RebalanceInProgress, 2), want: "revoke"},
		"loss":      {end: refuse(kerr.UnknownMemberID, 1), want: "lost(expired)"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1, 1)
			assigning := r.newGate()
			s := setup{once: true}
			s.Callbacks = callbacks.Funcs{OnAssign: func(ctx context.Context, _ *callbacks.Assignment) error {
				assigning.pass()
				return ctx.Err()
			}}
			a := r.start("a", s)
			<-assigning.reached

			test.end(a)
			assigning.open()
			r.must(a.Result())
			a.expectSteps("assign setup cleanup " + test.want)
		})
	}
}

// Guarantee 6.
func TestNoCallbacksWithoutPartitions(t *testing.T) {
	r := newRig(t, 1, 0)
	a := r.start("a", setup{})
	r.settle(a)
	b := r.start("b", setup{})
	r.await(assignment{"a": {0}, "b": nil}, a, b)

	b.stop()
	b.expectSteps("setup cleanup")
}

func (r *rig) refuseHeartbeats(code *kerr.Error) *kfake.FaultHandle {
	return embeddedtest.Inject(r, r.cluster.Fake(), kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: code, Count: -1})
}

func TestRefusedHeartbeatGivesTheReasonOfTheLoss(t *testing.T) {
	for code, want := range map[*kerr.Error]string{
		kerr.UnknownMemberID:    "lost(expired)",
		kerr.IllegalGeneration:  "lost(outrun)",
		kerr.FencedInstanceID:   "lost(fenced)",
		kerr.NotCoordinator:     "lost(failed)",
		kerr.UnknownServerError: "lost(failed)",
	} {
		t.Run(code.Message, func(t *testing.T) {
			r := newRig(t, 1, 0)
			a := r.start("a", setup{once: true, failover: time.Second})
			r.settle(a)

			r.refuseHeartbeats(code)
			r.must(a.Result())
			a.expectSteps("assign setup cleanup " + want)
		})

		// Sarama does not report a second cause.
		t.Run(code.Message+" after a cancellation", func(t *testing.T) {
			r := newRig(t, 1, 1)
			handling := r.newGate()
			s := setup{handle: func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage) { handling.pass() }}
			a := r.start("a", s)
			<-handling.reached

			a.Cancel()
			r.refuseHeartbeats(code)
			handling.open()
			r.must(a.Result())
			a.expectSteps("assign setup cleanup " + want)
		})
	}
}

// Sarama gives up its heartbeats quickly while a coordinator restarts.
func TestNoLossAfterABriefOutage(t *testing.T) {
	r := newRig(t, 1, 0)
	var limit time.Duration

	// The session timeout is below the rebalance's minute, so OnRevoke's limit
	// shows which of them applies.
	s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Session.Timeout = 30 * time.Second }}
	s.Callbacks = callbacks.Funcs{OnRevoke: func(ctx context.Context, _ *callbacks.Revocation) error {
		deadline, _ := ctx.Deadline()
		limit = time.Until(deadline)
		return nil
	}}
	a := r.start("a", s)
	r.settle(a)

	attempts := 1 + r.config().Metadata.Retry.Max
	embeddedtest.Inject(t, r.cluster.Fake(),
		kfake.Fault{Keys: []kmsg.Key{kmsg.Heartbeat}, Err: kerr.NotCoordinator, Count: attempts})
	r.must(a.Result())

	a.expectSteps("assign setup cleanup revoke")
	if limit > 30*time.Second {
		t.Errorf("OnRevoke has %v without heartbeats, want at most the session timeout", limit)
	}
}

// Nothing bounds a claim. The other member gets the partition meanwhile.
func TestHandlerOutlastsTheRebalance(t *testing.T) {
	r := newRig(t, 1, 1)
	handling := r.newGate()

	// The test waits this long for the coordinator to remove the slow member.
	s := setup{adjust: func(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = 3 * time.Second }}
	slow := s
	slow.handle = func(sarama.ConsumerGroupSession, *sarama.ConsumerMessage) { handling.pass() }
	slow.once = true
	a := r.start("a", slow)
	<-handling.reached

	r.start("b", s).WaitRecords(1)
	handling.open()
	r.must(a.Result())
	a.expectSteps("assign setup cleanup lost(expired)")
}

// A member that is still in the group after its own timeout cannot know for how
// long.
func TestLossIfInDoubt(t *testing.T) {
	r := newRig(t, 1, 1)
	const timeout = time.Second
	s := setup{once: true, adjust: func(c *sarama.Config) { c.Consumer.Group.Rebalance.Timeout = timeout }}
	s.handle = func(session sarama.ConsumerGroupSession, _ *sarama.ConsumerMessage) {
		r.refuseHeartbeats(kerr.RebalanceInProgress)
		<-session.Context().Done()
		time.Sleep(2 * timeout)
	}
	a := r.start("a", s)

	r.must(a.Result())
	a.expectSteps("assign setup cleanup lost(expired)")
}

func TestHelpersOfPackageCallbacks(t *testing.T) {
	r := newRig(t, 2, 2)
	var saved atomic.Int32
	state := &callbacks.PartitionState[*int32]{
		Load: func(_ context.Context, a *callbacks.Assignment, p strategy.TopicPartition) (*int32, error) {
			return new(int32), a.SetStart(p, callbacks.Start{From: callbacks.FromOffset})
		},
		Save: func(_ context.Context, _ *callbacks.Revocation, _ strategy.TopicPartition, n *int32) error {
			saved.Add(*n)
			return nil
		},
	}
	var log apitest.Log
	var s setup
	s.Callbacks = callbacks.Chain(
		callbacks.Log(nil, slog.New(slog.NewTextHandler(&log, nil))), callbacks.Timeout(state, time.Minute))
	s.handle = func(_ sarama.ConsumerGroupSession, m *sarama.ConsumerMessage) {
		n, _ := state.Get(r.at(m.Partition))
		*n++
	}

	a := r.start("a", s)
	a.WaitRecords(4)
	a.stop()

	if got := saved.Load(); got != 4 {
		t.Errorf("the saved counts add up to %d, want 4", got)
	}
	if log.Count("partitions assigned") != 1 || log.Count("partitions revoked") != 1 {
		t.Errorf("log = %s, want one assignment and one revocation", &log)
	}
}

// An unusedDatabase fails the test if a store connects to it.
type unusedDatabase struct{ t *testing.T }

func (unusedDatabase) Driver() driver.Driver { return nil }

func (d unusedDatabase) Connect(context.Context) (driver.Conn, error) {
	d.t.Error("the store has connected, want a refusal before any write")
	return nil, errStore
}

func TestResetsAreRefused(t *testing.T) {
	db := sql.OpenDB(unusedDatabase{t})
	t.Cleanup(func() { db.Close() })
	store, err := sqlstate.New(db, sqlstate.Config{Dialect: sqlstate.SQLite})
	if err != nil {
		t.Fatal(err)
	}

	for name, cb := range map[string]callbacks.Callbacks{
		"sqlstate": callbacks.Chain(store.Member()),
		"OnReset": callbacks.Funcs{OnAssign: func(_ context.Context, a *callbacks.Assignment) error {
			return a.OnReset(func(context.Context, callbacks.Reset) error { return nil })
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s := setup{once: true}
			s.Callbacks = cb
			a := newRig(t, 1, 1).start("a", s)

			err := a.Result()
			if !errors.Is(err, callbacks.ErrMisconfigured) || !strings.Contains(err.Error(), name) {
				t.Errorf("Consume = %v, want ErrMisconfigured that names %s", err, name)
			}
			a.expectSteps("assign revoke")
		})
	}
}

func TestEveryFieldIsSet(t *testing.T) {
	r := newRig(t, 1, 1)
	recorder := callbacktest.Expect("OnAssign", "OnRevoke", "OnLost")
	var s setup
	s.Callbacks = recorder.Funcs
	a := r.start("a", s)
	r.settle(a)

	refused := r.refuseHeartbeats(kerr.IllegalGeneration)
	a.waitFor("lost")
	refused.Remove()
	r.settle(a)
	a.stop()

	recorder.Check(t, "assign.go or revoke.go", "Assignment.Refused", "Assignment.TopicIDs", "Assignment.ClusterID",
		"Assignment.SeekFunc", "Assignment.Unordered", "Revocation.Current", "Loss.Current")
	if n := a.logs.Count("OnPrepare will not be called"); n != 1 {
		t.Errorf("got %d warnings about OnPrepare, want 1", n)
	}
}

func TestRepeatedFailuresOfOnAssignAreLimited(t *testing.T) {
	r := newRig(t, 1, 0)
	var calls atomic.Int32
	s := setup{}
	s.Callbacks = callbacks.Funcs{OnAssign: func(context.Context, *callbacks.Assignment) error {
		if calls.Add(1) <= 15 {
			return errStore
		}
		return nil
	}}

	a := r.start("a", s)
	r.settle(a)

	a.logs.HasLines(t, `level=ERROR msg="assigning partitions failed"`, 10)
	a.logs.HasLines(t, `msg="partitions assigned"`, 1)
}
