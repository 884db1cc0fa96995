package deploycheck

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/consumer/health"
	"github.com/assignkit/assignkit/internal/group/succession"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// A move takes a heartbeat, the warm-up, and two more rounds.
const moveTime = 11 * time.Second

var small = service{partitions: 12, warmUp: 5 * time.Second, close: time.Minute}

// stopWithin stops pods, which must end cleanly in time.
func (w *world) stopWithin(limit time.Duration, pods ...*pod) {
	w.t.Helper()
	began := time.Now()
	for _, p := range pods {
		p.stop()
	}
	for _, p := range pods {
		<-p.ended
		if p.err != nil || time.Since(began) > limit {
			w.t.Errorf("stopping took %v, want at most %v; error %v", time.Since(began), limit, p.err)
		}
	}
	time.Sleep(time.Second)
}

func (w *world) expectRole(p *pod, role string) {
	w.t.Helper()
	for _, format := range []string{"text/html", "application/json"} {
		page, request := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/status", nil)
		request.Header.Set("Accept", format)
		health.Status(p.consumer, nil).ServeHTTP(page, request)
		if !strings.Contains(page.Body.String(), role) || p.logged(role) != 1 {
			w.t.Errorf("%q is logged %d times, and the status is %s", role, p.logged(role), page.Body)
		}
	}
}

func TestWhoWaitsForWhom(t *testing.T) {
	simulate(t, small, func(w *world) {
		old := w.settled(3, "a")[0]
		old.stop()
		time.Sleep(5 * time.Second)
		w.expectRole(old, "waits for a successor")
		next := w.start("b")
		time.Sleep(4 * time.Second)
		w.expectRole(old, "hands over to "+next.consumer.Stats().Member)
		w.expectRole(next, "takes over from "+old.consumer.Stats().Member)
		time.Sleep(moveTime)
		if role := next.consumer.Stats().Deploy; role != "" || next.logged("no effect") > 0 {
			w.t.Errorf("afterwards, the role is %q, with %d warnings", role, next.logged("no effect"))
		}
	})
}

// prove adds the first member of a revision, and waits until it is proven.
func (w *world) prove(revision string) *pod {
	p := w.start(revision)
	time.Sleep(moveTime + succession.TrialTime + 2*time.Second)
	w.reset()
	return p
}

func TestFirstMemberIsReadyWithItsShare(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(3, "a")
		canary := w.start("b")
		time.Sleep(4 * time.Second)
		if err := canary.consumer.Ready(); err == nil || !strings.Contains(err.Error(), "has not proven itself") {
			w.t.Errorf("during the warm-up, Ready returns %v", err)
		}
		time.Sleep(moveTime - 4*time.Second)
		w.expectOwned(3, w.pods...)
		if err := canary.consumer.Ready(); err != nil {
			w.t.Errorf("with its share, Ready returns %v", err)
		}
		w.stopWithin(moveTime, canary) // an undo brings no successor
		expectSmooth(w.t, w.reset())
	})
}

func TestPausedRolloutGetsItsShare(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(2, "a")
		w.prove("b")
		next := w.start("b")
		time.Sleep(w.close - time.Second)
		w.expectOwned(0, next)
		w.expectRole(next, "waits for a member of another revision")
		if !next.isReady() {
			w.t.Error("a waiting member is not ready")
		}
		time.Sleep(5*time.Second + moveTime)
		w.expectOwned(3, w.pods...)
		expectSmooth(w.t, w.reset())
	})
}

func TestWaitingMemberIsReadyAfterTheTrial(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(2, "a")
		w.start("b")
		time.Sleep(time.Second)
		next := w.start("b")
		time.Sleep(succession.TrialTime)
		before := next.isReady()
		time.Sleep(moveTime + 5*time.Second)
		w.expectOwned(0, next)
		if after := next.isReady(); before || !after {
			w.t.Errorf("ready during the trial: %v; after it: %v", before, after)
		}
	})
}

func TestFailingMemberProvesNothing(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(2, "a")
		w.startImage(image{revision: "b", fault: retries})
		time.Sleep(time.Minute)
		next := w.startImage(image{revision: "b", fault: retries})
		time.Sleep(w.close - time.Second)
		if next.isReady() {
			w.t.Error("a member that waits is ready")
		}
	})
}

func TestUnreadyMemberProvesNothing(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(2, "a")
		w.configure = func(c *consumer.Config) { c.Topics = append(c.Topics, "missing") }
		w.prove("b")
		w.configure = nil
		if next := w.settled(1, "b")[0]; next.isReady() {
			w.t.Error("a member that waits is ready")
		}
	})
}

func TestLastOldMemberWaitsForNobody(t *testing.T) {
	simulate(t, small, func(w *world) {
		old := w.settled(2, "a")
		w.prove("b")
		old[0].stop()
		w.settled(1, "b")
		w.stopWithin(moveTime, old[1])
		w.expectOwned(6, w.pods[2:]...)
	})
}

func TestInterruptedRollout(t *testing.T) {
	tune.Slow(t)
	for name, next := range map[string]string{"rollback": "a", "third revision": "c"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, small, func(w *world) {
				old := w.settled(4, "a")
				d := deployment{replicas: 2, unavailable: 1}
				bad := w.roll(d, old[:2], "b")
				waiting := w.start("b")
				time.Sleep(5 * time.Second)
				w.stopWithin(time.Second, waiting)
				pods := w.roll(d, bad, next)
				time.Sleep(w.close)
				w.expectOwned(3, append(pods, old[2:]...)...)
				got := w.reset()
				expectSmooth(w.t, got)
				if next == "c" && got.loads != 12 {
					w.t.Errorf("%d state loads for 6 partitions that move twice", got.loads)
				}
			})
		})
	}
}

func TestScaling(t *testing.T) {
	simulate(t, small, func(w *world) {
		pods := w.settled(3, "a")
		extra := w.start("a")
		time.Sleep(moveTime)
		w.expectOwned(3, w.pods...)
		w.stopWithin(w.close/3+moveTime, extra)
		w.expectOwned(4, pods...)
		expectSmooth(w.t, w.reset())
		pods[0].stop()
		time.Sleep(4 * time.Second)
		w.stopWithin(7*time.Second, pods...) // two heartbeats
	})
}

func TestLateReplacementWaitsForNobody(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.stopWithin(w.close, w.settled(3, "a")[0])
		w.start("b")
		time.Sleep(moveTime)
		w.expectOwned(4, w.pods[1:]...)
	})
}

func TestDeployAfterAScaleIn(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.stopWithin(w.close, w.settled(3, "a")[0])
		time.Sleep(w.close)
		w.prove("b")
		w.expectOwned(0, w.settled(1, "b")...)
	})
}

func TestScaleOutBesideACanary(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.settled(2, "a")
		w.settled(1, "b")
		time.Sleep(w.close)
		w.start("a")
		time.Sleep(moveTime)
		w.expectOwned(3, w.pods...)
	})
}

func TestStandbyIsNoSuccessor(t *testing.T) {
	tune.Slow(t)
	s := small
	s.spec = "rules:testdata/standby.yaml"
	s.configure = func(c *consumer.Config) { c.Labels = map[string]string{"site": c.Revision} }
	simulate(t, s, func(w *world) {
		old := w.settled(4, "a")
		w.settled(5, "second")
		w.expectOwned(3, w.roll(deployment{replicas: 4, unavailable: 1}, old, "b")...)
		if got := w.reset(); got.loads != 12 {
			w.t.Errorf("%d state loads for 12 partitions", got.loads)
		}
	})
}

func TestCrashWaitsForNobody(t *testing.T) {
	s := small
	s.configure = func(c *consumer.Config) { c.SessionTimeout = 10 * time.Second }
	simulate(t, s, func(w *world) {
		old := w.settled(3, "a")
		old[0].stop()
		old[0] = w.prove("b")
		first := w.start("b")
		time.Sleep(5 * time.Second)
		second := w.start("b")
		time.Sleep(5 * time.Second)
		old[1].network.Cut()
		time.Sleep(14 * time.Second)
		w.expectOwned(4, first, old[0], old[2])
		w.expectOwned(0, second)
	})
}

func TestFallingBehindEndsTheWait(t *testing.T) {
	tune.Slow(t)
	s := service{partitions: 12, close: 10 * time.Minute, spec: "load", delivery: "Workers"}
	simulate(t, s, func(w *world) {
		w.locked(func() { w.work = func(int32) time.Duration { return 100 * time.Millisecond } })
		w.settled(3, "a")[0].stop()
		w.prove("b")
		next := w.start("b")
		time.Sleep(time.Minute)
		w.expectOwned(0, next)
		w.locked(func() { w.work = func(int32) time.Duration { return 320 * time.Millisecond } })
		time.Sleep(time.Minute)
		if len(next.consumer.Owned()) == 0 {
			w.t.Error("the new member still waits")
		}
	})
}

// Nobody would process the partitions during the wait.
func TestIdleMemberWaitsForNoSuccessor(t *testing.T) {
	s := small
	s.delivery = "Poll, then Close"
	simulate(t, s, func(w *world) {
		w.stopWithin(3*time.Second+moveTime, w.settled(3, "a")[0])
	})
}

func TestStuckMemberWaitsForNoSuccessor(t *testing.T) {
	s := small
	s.configure = func(c *consumer.Config) { c.StuckAfter = 5 * time.Second }
	simulate(t, s, func(w *world) {
		old := w.settled(3, "a")[0]
		w.locked(func() { w.work = func(int32) time.Duration { return time.Hour } })
		time.Sleep(10 * time.Second)
		old.stop()
		time.Sleep(7 * time.Second) // two heartbeats
		if got := w.reset(); got.loads != 4 {
			w.t.Errorf("the others prepare %d of its 4 partitions", got.loads)
		}
	})
}

// A late hand-over still lets handlers finish, and ends in time if one hangs.
func TestHandlersAfterALongHandOver(t *testing.T) {
	for _, work := range []time.Duration{2 * time.Second, time.Hour} {
		s := slow
		s.partitions = 4
		simulate(t, s, func(w *world) {
			old := w.settled(2, "a")[0]
			w.locked(func() { w.work = func(int32) time.Duration { return work } })
			began := time.Now()
			old.stop()
			<-old.ended
			took, cancelled := time.Since(began), old.logged("cancel") > 0
			if took < w.close/2 || took > w.close*5/6 || cancelled != (work == time.Hour) ||
				errors.Is(old.err, consumer.ErrUnclean) {
				w.t.Errorf("work of %v: took %v, cancelled %v, error %v", work, took, cancelled, old.err)
			}
		})
	}
}

func TestNoEffectIsSaidOnce(t *testing.T) {
	for reason, configure := range map[string]func(*consumer.Config){
		"KIP-848":               func(c *consumer.Config) { c.GroupProtocol = consumer.GroupProtocolConsumer },
		"static member":         func(c *consumer.Config) { c.InstanceID = c.Revision },
		"cooperative assignors": func(c *consumer.Config) { c.Assignors = []strategy.Assignor{sticky.Assignor{}} },
		"another client":        func(c *consumer.Config) { c.HandOver.Off = c.Revision == "a" },
	} {
		t.Run(reason, func(t *testing.T) {
			simulate(t, service{partitions: 12, close: time.Hour, configure: configure}, func(w *world) {
				w.settled(1, "a")
				next := w.settled(1, "b")[0]
				w.settled(1, "c")
				w.expectOwned(4, w.pods...)
				if n := next.logged("the revision has no effect"); n != 1 || next.logged(reason) == 0 {
					w.t.Errorf("%d warnings, and %d lines with the reason", n, next.logged(reason))
				}
			})
		})
	}
}
