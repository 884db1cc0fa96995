package deploycheck

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/callbacks"
	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// cutOffTime is the longest that a member which dies in its hand-over may delay a
// record: its short session, a heartbeat of the others, and a cold load.
const cutOffTime = (9 + 3 + 5 + 1) * time.Second

// killStopping kills a pod some time after it was told to stop, and returns the
// worst delay.
func killStopping(t *testing.T, s service, revision string, victim int, after time.Duration) (delay time.Duration) {
	simulate(t, s, func(w *world) {
		old := w.settled(3, revision)[victim]
		old.stop()
		time.Sleep(after)
		old.kill()
		time.Sleep(2 * time.Minute)
		delay = w.reset().delay
	})
	return delay
}

func TestDeathInAHandOverCostsSeconds(t *testing.T) {
	eachSeed(t, len(deliveries), func(t *testing.T, seed uint64) {
		s := small
		s.delivery = deliveries[seed%uint64(len(deliveries))]
		revision := []string{"", "a"}[seed/3%2]
		after := time.Duration(100+seed*1777%5000) * time.Millisecond
		limit := cutOffTime
		if after < 3*time.Second {
			limit += 3*time.Second - after // its session starts once the others have joined
		}
		got := killStopping(t, s, revision, int(seed%3), after)
		if got > limit {
			t.Errorf("%s, revision %q, killed after %v: a delay of %v, want at most %v",
				s.delivery, revision, after, got, limit)
		}
	})
}

// Such brokers, and static members, have the ordinary session.
func TestHandOverWithoutAShortSession(t *testing.T) {
	var instances atomic.Int32
	static := func(c *consumer.Config) {
		c.InstanceID = fmt.Sprint("pod-", instances.Add(1))
		c.LeaveOnClose = consumer.LeaveAlways
	}
	for name, change := range map[string]func(*service){
		"refused": func(s *service) { s.brokers.MinSession = 30 * time.Second },
		"ignored": func(s *service) { s.brokers.Kafka24 = true },
		"static":  func(s *service) { s.configure = static },
	} {
		t.Run(name, func(t *testing.T) {
			s := small
			change(&s)
			simulate(t, s, func(w *world) {
				old := w.settled(3, "")[0]
				w.stopWithin(moveTime, old)
				expectSmooth(t, w.reset())
				if said := old.logged("refused a short session") == 1; said != (name == "refused") {
					t.Errorf("a refusal is logged: %v, want %v", said, !said)
				}
			})
			got := killStopping(t, s, "", 0, 4*time.Second)
			if got < sessionTimeout-3*time.Second {
				t.Errorf("a death causes a delay of %v, want about %v", got, sessionTimeout)
			}
		})
	}
}

// expectCleanStop stops a pod, which must lose nothing.
func (w *world) expectCleanStop(p *pod) {
	w.t.Helper()
	w.stopWithin(w.close, p)
	time.Sleep(2 * moveTime)
	if got := w.reset(); got.repeats > 0 || p.logged("partitions lost") > 0 {
		w.t.Errorf("%d repeats; want none, and no loss in:\n%s", got.repeats, p.log.String())
	}
}

func TestSlowCallbackOutlastsTheShortSession(t *testing.T) {
	s := small
	s.configure = func(c *consumer.Config) {
		funcs := c.Callbacks.(callbacks.Funcs)
		revoke := funcs.OnRevoke
		funcs.OnRevoke = func(ctx context.Context, r *callbacks.Revocation) error {
			time.Sleep(15 * time.Second)
			return revoke(ctx, r)
		}
		c.Callbacks = funcs
		c.HeartbeatInterval = 12 * time.Second
	}
	simulate(t, s, func(w *world) { w.expectCleanStop(w.settled(3, "")[0]) })
}

// losesTo reports whether a stopping pod loses its partitions if its nth request
// of a kind has a fault.
func losesTo(t *testing.T, s service, fault fakecluster.Fault, key kmsg.Key, n int32) (lost bool) {
	var countdown atomic.Int32
	s.brokers.Intercept = func(r fakecluster.Request) fakecluster.Fault {
		join, joins := r.Body.(*kmsg.JoinGroupRequest)
		refused := joins && time.Duration(join.SessionTimeoutMillis)*time.Millisecond < s.brokers.MinSession
		if r.Client != "pod-0" || kmsg.Key(r.Body.Key()) != key || refused {
			return fakecluster.Fault{}
		}
		left := countdown.Add(-1)
		if left != 0 {
			return fakecluster.Fault{}
		}
		return fault
	}
	simulate(t, s, func(w *world) {
		pods := w.settledInTurn(3)
		countdown.Store(n)
		pods[0].stop()
		<-pods[0].ended
		lost = pods[0].logged("partitions lost") > 0
	})
	return lost
}

// settledInTurn starts a group whose first pod leads it.
func (w *world) settledInTurn(replicas int) []*pod {
	return slices.Concat(w.settled(1, ""), w.settled(replicas-1, ""))
}

// A request is lost, or is as late as if the process had no CPU. The control's
// broker refuses a short session.
func TestOneFaultDoesNotEndTheShortSession(t *testing.T) {
	tune.Slow(t)
	control := small
	control.brokers.MinSession = 30 * time.Second
	for _, key := range []kmsg.Key{kmsg.JoinGroup, kmsg.SyncGroup, kmsg.Heartbeat} {
		for _, fault := range []fakecluster.Fault{{Silence: true}, {Delay: 6 * time.Second}} {
			for n := int32(1); n <= 3; n++ {
				if losesTo(t, small, fault, key, n) && !losesTo(t, control, fault, key, n) {
					t.Errorf("%s %d with %+v: partitions are lost; want none, as in the control",
						key.Name(), n, fault)
				}
			}
		}
	}
}

// A member cannot tell a silent network from a slow rebalance, but the others take
// over after its short session.
func TestCutOffMemberStopsWithinItsShortSession(t *testing.T) {
	simulate(t, small, func(w *world) {
		old := w.settled(3, "a")[0]
		old.stop()
		time.Sleep(time.Millisecond) // its JoinGroup has arrived
		old.network.Cut()
		time.Sleep(9*time.Second + time.Millisecond)
		if state := old.consumer.Stats().State; state != "leaving" {
			t.Errorf("the member is %s, want it leaving", state)
		}
	})
}
