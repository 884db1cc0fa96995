package brokerfaults_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	sim "github.com/assignkit/assignkit/internal/testkit/fakecluster"
)

func expectTruncationEvent(a *app, next int64) {
	a.world.t.Helper()
	want := []consumer.LogTruncated{{Partition: at(0), Wanted: 100, Diverged: 60, Next: next}}
	if got := eventsOf[consumer.LogTruncated](a); !slices.Equal(got, want) {
		a.world.t.Errorf("got the events %+v, want %+v", got, want)
	}
}

func TestTruncationIsReported(t *testing.T) {
	forEach(t, allAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			a := readHundred(w, setup{api: via})
			w.expectHandled(10*time.Second, w.ElectUnclean(at(0), 1, 60, 70))
			expectTruncationEvent(a, 60)
		})
	})
}

func TestCleanElectionIsNoTruncation(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		a := readHundred(w, setup{config: consumer.Config{OutOfRange: consumer.OutOfRangeFail}})
		for _, leader := range []int32{1, 2, 2, 0} {
			w.Elect(at(0), leader)
			time.Sleep(5 * time.Second) // this leader epoch gets no records
			w.Elect(at(0), leader)
			w.expectHandled(10*time.Second, w.Produce(at(0), 10))
		}
		if events := eventsOf[consumer.LogTruncated](a); len(events) > 0 {
			w.t.Errorf("got the events %+v, want none", events)
		}
		w.expectNoRepeats()
	})
}

func TestTruncationEndsRunWithOutOfRangeFail(t *testing.T) {
	forEach(t, nativeAPIs, func(t *testing.T, via api) {
		onBothVersions(t, sim.Options{}, func(w *world) {
			s := setup{api: via, config: consumer.Config{OutOfRange: consumer.OutOfRangeFail}}
			expectEnd := func(a *app) {
				time.Sleep(10 * time.Second)
				if !a.Ended() {
					w.t.Fatalf("%s still runs", a.Name)
				}
				_, ok := errors.AsType[*consumer.ReadError](a.Result())
				if !ok || !errors.Is(a.Result(), consumer.ErrLogTruncated) {
					w.t.Errorf("%s ended with %v, want a ReadError that wraps ErrLogTruncated", a.Name, a.Result())
				}
				expectTruncationEvent(a, -1)
			}
			a := readHundred(w, s)
			ids := w.ElectUnclean(at(0), 1, 60, 70)
			expectEnd(a)
			expectEnd(w.start(s)) // a restarted application must also fail at the truncation
			if n := len(ids) - len(w.handled.missing(ids)); n > 0 {
				w.t.Errorf("%d records of the diverged log were handled", n)
			}
		})
	})
}

func TestThrottlingIsReported(t *testing.T) {
	onBothVersions(t, sim.Options{}, func(w *world) {
		events := eventsOf[consumer.Throttled](readUnderQuota(w))
		if len(events) == 0 {
			w.t.Error("got no Throttled event")
		}
		for _, e := range events {
			if e.For <= 0 || e.Addr == "" || e.Broker < 0 || e.Broker > 2 {
				w.t.Fatalf("got the event %+v", e)
			}
		}
	})
}
