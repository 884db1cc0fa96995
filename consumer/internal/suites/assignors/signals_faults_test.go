package assignors

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/kafka/embedded"
	"github.com/assignkit/assignkit/internal/testkit/embeddedtest"
	"github.com/assignkit/assignkit/internal/testkit/membertest"
	"github.com/assignkit/assignkit/strategy"
)

// Signal functions fail in various ways. The leader reports the cause, and
// assigns without the signal.
func TestLeaderAssignsWithoutAFailingSignal(t *testing.T) {
	var forever chan struct{} // each subtest makes its own, as synctest bubbles cannot share a channel
	tests := map[string]struct {
		measure      func(context.Context) ([]float64, error)
		hangs        bool
		neverReturns bool
		wantErr      string
	}{
		"error": {
			measure: func(context.Context) ([]float64, error) { return nil, errors.New("no luck") },
			wantErr: "no luck",
		},
		"panic": {
			measure: func(context.Context) ([]float64, error) { panic("bad day") },
			wantErr: "bad day",
		},
		"no values": {
			measure: func(context.Context) ([]float64, error) { return nil, nil },
			wantErr: "no values for topic orders",
		},
		"too few values": {
			measure: func(context.Context) ([]float64, error) { return []float64{1}, nil },
			wantErr: "1 numbers for the 2 partitions",
		},
		"NaN": {
			measure: func(context.Context) ([]float64, error) { return []float64{1, math.NaN()}, nil },
			wantErr: "NaN",
		},
		"hangs forever": {
			measure: func(context.Context) ([]float64, error) {
				<-forever
				return nil, nil
			},
			hangs: true, neverReturns: true, wantErr: "no response within",
		},
		"hangs until cancelled": {
			measure: func(ctx context.Context) ([]float64, error) {
				<-ctx.Done()
				return nil, context.Cause(ctx)
			},
			hangs: true, wantErr: "no response within",
		},
	}

	for name, test := range tests {
		embeddedtest.RunVirtual(t, name, func(t *testing.T) {
			forever = make(chan struct{})
			t.Cleanup(func() { close(forever) })
			var running atomic.Int32
			var overlapped atomic.Bool
			mood := ordersSignal("mood", func(ctx context.Context) ([]float64, error) {
				if running.Add(1) > 1 {
					overlapped.Store(true)
				}
				defer running.Add(-1)
				return test.measure(ctx)
			})

			cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
			cfg := signalConfig(cluster, newSpy("mood", strategy.SignalLag), mood)
			cfg.Signals.Timeout = 5 * time.Second
			if test.hangs {
				cfg.Signals.Timeout = 50 * time.Millisecond
			}

			a := start(t, "a", cfg, nil)
			a.WaitOwned(2)

			a.Sees("the cause of the failure", func(e consumer.Event) bool {
				trouble, ok := e.(consumer.SignalTrouble)
				return ok && trouble.Signal == "mood" && mentions(trouble.Err, test.wantErr)
			})
			if missing := waitMissing(a, "mood"); !slices.Equal(missing.Topics, []string{"orders"}) {
				t.Errorf("SignalMissing = %+v, want the topic orders", missing)
			}
			if got := a.Consumer.Stats().FailingSignals; !slices.Equal(got, []string{"mood"}) {
				t.Errorf("FailingSignals = %v, want [mood]", got)
			}

			// The group still consumes and rebalances.
			a.WaitRecords(6)
			b := start(t, "b", cfg, nil)
			a.WaitOwned(1)
			b.WaitOwned(1)
			if overlapped.Load() {
				t.Error("calls of the signal function overlapped, want one at a time")
			}

			if test.neverReturns {
				waitForSkippedMeasurement(t, a)
				return
			}
			a.Closes()
			b.Closes()
		})
	}
}

// waitForSkippedMeasurement rejoins until the leader reports that it has not
// called a signal function, because the previous call still runs.
func waitForSkippedMeasurement(t *testing.T, leader *member) {
	t.Helper()
	skipped := func(e consumer.SignalMissing) bool { return mentions(e.Err, "has not returned from its previous call") }
	embeddedtest.Eventually(t, "the leader skips a measurement", func() bool {
		_ = leader.Rejoin("to see why the signal is missing")
		return slices.ContainsFunc(membertest.EventsOf[consumer.SignalMissing](leader.Member), skipped)
	})
}

func TestSignalReportsOneFailureAndItsRecovery(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})
		var calls atomic.Int64
		failsThreeTimes := ordersSignal("mood", func(context.Context) ([]float64, error) {
			if calls.Add(1) < 4 {
				return nil, errors.New("no luck")
			}
			return []float64{1, 2}, nil
		})

		a := start(t, "a", signalConfig(cluster, newSpy("mood"), failsThreeTimes), nil)
		a.Sees("the recovery", func(e consumer.Event) bool { return e == consumer.SignalTrouble{Signal: "mood"} })

		failures := 0
		for _, trouble := range membertest.EventsOf[consumer.SignalTrouble](a.Member) {
			if trouble.Err != nil {
				failures++
			}
		}
		if failures != 1 {
			t.Errorf("got %d SignalTrouble events with an error, want 1", failures)
		}
	})
}

func TestSignalWithoutAFunctionIsReportedMissing(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2})

		a := start(t, "a", onDemand(signalConfig(cluster, newSpy("mood"))), nil)

		if missing := waitMissing(a, "mood"); !mentions(missing.Err, "Signals.Measure") {
			t.Errorf("SignalMissing.Err = %v, want it to name Signals.Measure", missing.Err)
		}
		a.WaitOwned(2)
	})
}

func TestPartitionsOfASilentBrokerGetTheAverageLag(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 3, Records: []int{2, 4, 6}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 3}, orders)
		for p := range int32(3) {
			embeddedtest.Move(t, cluster, "orders", p, p)
		}

		// The leader of orders-2 does not respond to ListOffsets.
		release := make(chan struct{})
		defer close(release)
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.ListOffsets), func(kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if fake.CurrentNode() == 2 {
				fake.SleepControl(func() { <-release })
			}
			return nil, nil, false
		})

		assignor := newSpy(strategy.SignalLag)
		cfg := onDemand(signalConfig(cluster, assignor))
		cfg.Signals.Timeout = time.Second
		a := start(t, "a", cfg, nil)

		missing := waitMissing(a, strategy.SignalLag)
		if !slices.Equal(missing.Partly, []string{"orders"}) || len(missing.Topics) > 0 {
			t.Errorf("SignalMissing = %+v, want orders in Partly and nothing in Topics", missing)
		}
		a.WaitOwned(3)
		if got := assignor.signal(strategy.SignalLag); !slices.Equal(got, []float64{2, 4, 3}) {
			t.Errorf("the assignor saw the lag %v, want [2 4 3]", got)
		}
	})
}

func TestLagFollowsAPartitionToItsNewLeader(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		orders := embedded.Topic{Name: "orders", Partitions: 2, Records: []int{2}}
		cluster := embeddedtest.Start(t, embedded.Options{Brokers: 2}, orders)
		embeddedtest.Move(t, cluster, "orders", 0, 0)
		assignor := newSpy(strategy.SignalLag)
		cfg := signalConfig(cluster, assignor)
		cfg.Signals.HoldDown = time.Hour
		cfg.TopicInterval = time.Hour

		a := start(t, "a", cfg, nil)
		a.WaitOwned(2)
		embeddedtest.Eventually(t, "the assignor sees the lag", func() bool {
			return slices.Equal(assignor.signal(strategy.SignalLag), []float64{2, 2})
		})

		// The leader of orders-0 changes between two measurements.
		embeddedtest.Produce(t, cluster, "orders", 0, 3)
		embeddedtest.Move(t, cluster, "orders", 0, 1)
		embeddedtest.Produce(t, cluster, "orders", 1, 1)

		embeddedtest.Eventually(t, "the assignor sees the lag at the new leader", func() bool {
			return slices.Equal(assignor.signal(strategy.SignalLag), []float64{5, 3})
		})
		if got := membertest.EventsOf[consumer.SignalTrouble](a.Member); len(got) > 0 {
			t.Errorf("SignalTrouble events = %v, want none", got)
		}
	})
}

// measuresLag reports whether an OffsetFetch request is for the lag. A member
// that fetches its start offsets sets RequireStable.
func measuresLag(r kmsg.Request) bool { return !r.(*kmsg.OffsetFetchRequest).RequireStable }

// A denied OffsetFetch must not count as a group without committed offsets.
func TestLagIsMissingIfOffsetFetchIsDenied(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		embeddedtest.Inject(t, cluster.Fake(), kfake.Fault{
			Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed, When: measuresLag,
		})

		a := start(t, "a", onDemand(signalConfig(cluster, newSpy(strategy.SignalLag))), nil)
		a.WaitRecords(6)

		missing := waitMissing(a, strategy.SignalLag)
		if !slices.Equal(missing.Topics, []string{"orders"}) {
			t.Errorf("SignalMissing = %+v, want the topic orders", missing)
		}
		if want := "an ACL is missing: Read on Group g"; !mentions(missing.Err, want) {
			t.Errorf("SignalMissing.Err = %v, want %q in it", missing.Err, want)
		}
	})
}

func TestLagIsMissingIfOffsetFetchGetsNoResponse(t *testing.T) {
	embeddedtest.Virtual(t, func(t *testing.T) {
		cluster := startCluster(t, embedded.Topic{Name: "orders", Partitions: 2, Records: []int{3}})
		release := make(chan struct{})
		defer close(release)
		fake := cluster.Fake()
		fake.ControlKey(int16(kmsg.OffsetFetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
			fake.KeepControl()
			if measuresLag(r) {
				fake.SleepControl(func() { <-release })
			}
			return nil, nil, false
		})

		cfg := onDemand(signalConfig(cluster, newSpy(strategy.SignalLag)))
		cfg.Signals.Timeout = 100 * time.Millisecond
		a := start(t, "a", cfg, nil)
		a.WaitRecords(6)

		if missing := waitMissing(a, strategy.SignalLag); !slices.Equal(missing.Topics, []string{"orders"}) {
			t.Errorf("SignalMissing = %+v, want the topic orders", missing)
		}
	})
}
