package deploycheck

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/internal/wait"
	"github.com/assignkit/assignkit/strategy"
)

// failingDeliveries are those that report a failed record.
var failingDeliveries = []string{"Run", "Workers", "Defer", "RunBatches"}

// A step is what an image does first with each record.
type step func(context.Context) error

func failsIf(is func() bool) step {
	return func(context.Context) error {
		if is() {
			return errFault
		}
		return nil
	}
}

// eachRollout runs a test with each delivery. Its world retries every failure.
func eachRollout(t *testing.T, list []string, test func(*world)) {
	for _, delivery := range list {
		t.Run(delivery, func(t *testing.T) {
			if delivery != list[0] {
				tune.Slow(t)
			}
			s := small
			s.partitions, s.delivery = 4, delivery
			if delivery != "Poll" {
				s.configure = retryForEver
			}
			simulate(t, s, test)
		})
	}
}

// deploy begins to replace three pods, with the guide's manifest.
func (w *world) deploy(from, to image) *controller {
	from.revision, to.revision = "a", "b"
	pods := []*pod{w.startImage(from), w.startImage(from), w.startImage(from)}
	time.Sleep(time.Minute)
	w.reset()
	c := w.control(deployment{replicas: 3, surge: 1, minReady: manifest.minReady}, 1, pods)
	c.want = &to
	return c
}

func (c *controller) expectHalted() {
	c.w.t.Helper()
	if n := len(c.list) - c.count(c.want); n != c.replicas {
		c.w.t.Errorf("%d good pods are left, want %d", n, c.replicas)
	}
}

func (w *world) expectDelay(most time.Duration) {
	w.t.Helper()
	if got := w.reset().delay; got > most {
		w.t.Errorf("a delay of %v, want at most %v", got, most)
	}
}

func (w *world) expectHandBacks(want int) {
	w.t.Helper()
	if n := w.handBacks(); n != want {
		w.t.Errorf("%d hand-backs, want %d", n, want)
	}
}

func TestLullProvesNoFailedRevision(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		c := w.deploy(image{}, image{fault: retries})
		c.runFor(time.Minute)
		w.quiet.Store(true)
		c.runFor(3 * time.Minute)
		w.quiet.Store(false)
		c.runFor(time.Minute)
		c.expectHalted()
		w.expectDelay(handBackTime)
	})
}

// Without the record that it fails, the revision would pass its next trial.
func TestRevisionThatFailsSomeRecordsKeepsThem(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		var calls atomic.Int32
		c := w.deploy(image{}, image{step: failsIf(func() bool { return calls.Add(1) > 5 })})
		c.runFor(3 * time.Minute)
		c.expectHalted()
		w.expectHandBacks(0)
	})
}

func TestNewPasswordIsTriedEachMinute(t *testing.T) {
	tune.Slow(t)
	eachRollout(t, failingDeliveries, func(w *world) {
		var changed atomic.Bool
		unchanged := func() bool { return !changed.Load() }
		c := w.deploy(image{step: failsIf(changed.Load)}, image{step: failsIf(unchanged)})
		c.runFor(4 * time.Minute)
		changed.Store(true)
		c.runFor(100 * time.Second)
		if err := w.pods[3].ready(); err != nil {
			w.t.Errorf("Ready = %v, want nil", err)
		}
		c.finish()
	})
}

func TestBlockedMembersGetNothingBack(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		var down atomic.Bool
		blocks := func(ctx context.Context) error {
			for down.Load() && ctx.Err() == nil {
				wait.Sleep(ctx, time.Second)
			}
			return ctx.Err()
		}
		c := w.deploy(image{step: blocks}, image{step: failsIf(down.Load)})
		down.Store(true)
		c.runFor(2 * time.Minute)
		down.Store(false)
		w.expectHandBacks(0)
		c.finish()
	})
}

func TestMembersThatSkipEverythingGetNothingBack(t *testing.T) {
	eachRollout(t, failingDeliveries[:4], func(w *world) { // a Sarama handler cannot skip
		var down atomic.Bool
		w.configure = func(c *consumer.Config) { c.Failure.Then = consumer.ThenSkip }
		c := w.deploy(image{step: failsIf(down.Load)}, image{step: failsIf(down.Load)})
		w.configure = retryForEver
		down.Store(true)
		c.runFor(2 * time.Minute)
		w.expectHandBacks(0)
	})
}

func TestImageThatFailsByTimeoutHandsBack(t *testing.T) {
	tune.Slow(t)
	const timeout = 30 * time.Second
	eachRollout(t, failingDeliveries, func(w *world) {
		timesOut := func(ctx context.Context) error {
			wait.Sleep(ctx, timeout)
			return errFault
		}
		w.deploy(image{}, image{step: timesOut}).runFor(5 * time.Minute)
		attempts := time.Duration(3) // two fail, and the revocation waits for the third
		if w.delivery == "Workers" {
			attempts++ // its only worker begins another record during the backoff
		}
		w.expectDelay(handBackTime + attempts*timeout)
	})
}

// All new pods start at once, so two depend on the first.
func TestHealthyRolloutNeverHalts(t *testing.T) {
	for name, adjust := range map[string]func(*world){
		"silent": func(w *world) { w.quiet.Store(true) },
		"slow":   func(w *world) { w.work = func(int32) time.Duration { return 25 * time.Second } },
	} {
		t.Run(name, func(t *testing.T) {
			eachRollout(t, append(deliveries, "Defer"), func(w *world) {
				c := w.deploy(image{}, image{})
				c.surge = 3
				w.locked(func() { adjust(w) })
				c.runFor(3 * time.Minute)
				if n := len(c.list) - c.count(c.want); n > 0 {
					w.t.Errorf("%d old pods are left, want none", n)
				}
				w.locked(func() { w.work = nil })
			})
		})
	}
}

func TestOnAssignRecoversWithoutARecord(t *testing.T) {
	eachRollout(t, failingDeliveries, func(w *world) {
		w.quiet.Store(true)
		c := w.deploy(image{}, image{})
		w.locked(func() { w.outage = true })
		for end := time.Now().Add(time.Minute); w.handBacks() == 0 && time.Now().Before(end); {
			c.runFor(100 * time.Millisecond)
		}
		w.locked(func() { w.outage = false })
		c.finish()
		w.expectHandBacks(1)
	})
}

// feedFor writes a record each second to one partition that the pod then owns.
func (p *pod) feedFor(d time.Duration) {
	for range d / time.Second {
		for _, tp := range p.consumer.Owned() {
			p.w.cluster.Produce(strategy.TopicPartition{Topic: topic, Partition: tp.Partitions[0]}, 1)
		}
		time.Sleep(time.Second)
	}
}

// Only one partition has records, and the first member fails them for a while.
func TestOneMemberProvesAFailedRevision(t *testing.T) {
	s := small
	s.configure = retryForEver
	simulate(t, s, func(w *world) {
		w.quiet.Store(true)
		w.settled(1, "a")
		w.locked(func() { w.brokenUntil = time.Now().Add(time.Minute) })
		first := w.startImage(image{revision: "b", fault: failsAtFirst})
		first.feedFor(45 * time.Second)
		// Any earlier, an idle member could prove the revision before it fails.
		others := []*pod{w.start("b"), w.start("b")}
		first.feedFor(10 * time.Second)
		for _, p := range others {
			err := p.ready()
			if err == nil || !strings.Contains(err.Error(), "failed its trial") {
				t.Errorf("Ready = %v, want the failed trial", err)
			}
		}
		first.feedFor(3 * time.Minute)
		if n := first.logged(handBackMessage); n != 1 {
			t.Errorf("the first member has handed back %d times, want once", n)
		}
		for _, p := range others {
			if err := p.ready(); err != nil {
				t.Errorf("Ready = %v, want nil", err)
			}
		}
	})
}

func TestSkippedRecordBeforeALullDoesNotStopAHandBack(t *testing.T) {
	s := small
	s.configure = func(c *consumer.Config) { c.Failure.Then = consumer.ThenSkip }
	simulate(t, s, func(w *world) {
		w.quiet.Store(true)
		w.settled(1, "a")
		w.poisonNext(0)
		time.Sleep(time.Minute)
		w.configure = nil
		w.startImage(image{revision: "b", fault: retriesLoad})
		time.Sleep(time.Minute)
		w.expectHandBacks(1)
	})
}
