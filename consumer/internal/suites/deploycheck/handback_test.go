package deploycheck

import (
	"cmp"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/group/protocol"
	"github.com/assignkit/assignkit/internal/testkit/fakecluster"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/strategy"
)

const (
	handBackMessage = "handing partitions back"
	askMessage      = "the new revision keeps failing"
	// handBackTime is the longest that a failed trial may delay a record.
	handBackTime = 30 * time.Second
	// tolerance is how much worse than its control a deploy may be.
	tolerance = 10 * time.Second
)

// withoutHandBack returns the control. Its assignments are those of an older
// leader that cannot hand back, so no member asks to.
func withoutHandBack(t *testing.T, s service) service {
	s.brokers.Intercept = func(r fakecluster.Request) fakecluster.Fault {
		sync, ok := r.Body.(*kmsg.SyncGroupRequest)
		for i := 0; ok && i < len(sync.GroupAssignment); i++ {
			encoded := &sync.GroupAssignment[i].MemberAssignment
			*encoded = dropOnTrial(t, *encoded)
		}
		return fakecluster.Fault{}
	}
	return s
}

func dropOnTrial(t *testing.T, encoded []byte) []byte {
	a, err := protocol.DecodeAssignment(encoded)
	u, _, _ := protocol.DecodeUserData(a.UserData) // an error leaves OnTrial false
	if err == nil && u.Succession.OnTrial {
		u.Succession.OnTrial = false
		a.UserData, err = u.AppendBinary(nil)
		if err == nil {
			encoded, err = a.AppendBinary(nil)
		}
	}
	if err != nil {
		t.Errorf("rewriting an assignment: %v, want no error", err)
	}
	return encoded
}

func (w *world) handBacks() (n int) {
	for _, p := range w.pods {
		n += p.logged(handBackMessage)
	}
	return n
}

// drawRetrying draws a deploy of an application that retries every failure.
func drawRetrying(seed uint64) badDeploy {
	b := drawBadDeploy(seed)
	b.fault = ""
	b.delivery = []string{"Run", "Workers", "RunBatches"}[seed%3]
	b.configure = retryForEver
	return b
}

// eachSeed runs a test for the number of seeds that -seeds gives, or else n.
func eachSeed(t *testing.T, n int, test func(*testing.T, uint64)) {
	for seed := range uint64(cmp.Or(*seeds, min(n, tune.Cases(4*n)))) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) { test(t, seed) })
	}
}

func TestFailedTrialCostsSeconds(t *testing.T) {
	tune.Slow(t)
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		b := drawRetrying(seed)
		b.fault = retries
		b.undoAfter = time.Duration(40+seed*37%200) * time.Second
		got := b.run(t, "a", "b")
		if got.delay > handBackTime {
			t.Errorf("%v: %v; want at most %v", b, got, handBackTime)
		}
		if got.stopped == 0 {
			return // no control can do better
		}
		control := b
		control.service = withoutHandBack(t, b.service)
		if want := control.run(t, "a", "b"); got.stopped > want.stopped {
			t.Errorf("%v: %v; want no more pods than the control's %v", b, got, want)
		}
	})
}

func TestFailedOnAssignIsHandedBack(t *testing.T) {
	tune.Slow(t)
	for _, delivery := range deliveries[:len(deliveries)-1] { // the drop-in does not retry Setup
		b := badDeploy{service: small, deployment: manifest, fault: retriesLoad}
		b.replicas = 3
		b.delivery = delivery
		got := b.run(t, "a", "b")
		if got.stopped > 0 || got.delay > handBackTime {
			t.Errorf("%v: %v; want no pod and at most %v", b, got, handBackTime)
		}
	}
}

func TestFailedMemberSaysWhyAndTriesAgain(t *testing.T) {
	s := small
	s.partitions = 3
	simulate(t, s, func(w *world) {
		w.settled(2, "a")
		bad := w.startImage(image{revision: "b", fault: retries})
		time.Sleep(moveTime + handBackTime)
		w.expectOwned(0, bad)
		w.expectRole(bad, "leaves its partitions to older members")
		err := bad.consumer.Ready()
		if !errors.Is(err, errFault) || !strings.Contains(err.Error(), "failed its trial") {
			t.Errorf("Ready returns %v, want the failed trial and its cause", err)
		}
		for range 12 * time.Minute / time.Second {
			if bad.isReady() {
				t.Fatalf("ready after %v, want never", time.Since(bad.started))
			}
			time.Sleep(time.Second)
		}
		if n := bad.logged("after=1m0s"); n < 8 || n != w.handBacks() {
			t.Errorf("%d of %d rests take a minute, want all of at least 8", n, w.handBacks())
		}
		if got := bad.watch()("trial_failed"); !slices.Equal(got, []float64{1}) {
			t.Errorf("trial_failed = %v, want 1", got)
		}
	})
}

func TestRevisionThatRecoversIsRolledOut(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.configure = retryForEver
		c := w.control(deployment{replicas: 3, surge: 1, minReady: manifest.minReady}, 1, w.settled(3, "a"))
		w.locked(func() { w.brokenUntil = time.Now().Add(time.Minute) })
		c.want = &image{revision: "b", fault: failsAtFirst}
		w.expectOwned(4, c.finish()...)
		if got := w.reset(); got.delay > handBackTime || got.repeats > 0 || w.handBacks() != 1 {
			t.Errorf("%+v with %d hand-backs, want at most %v, no repeats and one", got, w.handBacks(), handBackTime)
		}
	})
}

// An outcome is what a deploy that ends well has cost.
type outcome struct {
	took, delay time.Duration
	asked, gave int // log lines of members that asked to hand back, and that had to
}

// rollOut rolls out the image while meanwhile runs.
func (b badDeploy) rollOut(t *testing.T, s service, meanwhile func(*controller)) (o outcome) {
	simulate(t, s, func(w *world) {
		c := w.control(b.deployment, b.seed, w.settled(b.replicas, "a"))
		began := time.Now()
		c.want = &image{revision: "b", fault: b.fault}
		meanwhile(c)
		c.finish()
		o = outcome{took: time.Since(began), delay: w.reset().delay}
		for _, p := range w.pods {
			o.asked += p.logged(askMessage)
			o.gave += p.logged("leaves its partitions to older members")
		}
	})
	return o
}

// drawOutage draws a deploy, and an outage of the application's database in it.
func drawOutage(seed uint64) (b badDeploy, outage func(*controller)) {
	b = drawRetrying(seed)
	b.surge = min(b.surge, 2) // with more, chance decides the order of the pods
	b.configure = func(c *consumer.Config) {
		retryForEver(c)
		c.Failure.MaxBackoff = 2 * time.Second
	}
	r := rand.New(rand.NewPCG(seed, 3))
	begins := time.Duration(r.IntN(35)) * time.Second
	lasts := time.Duration(12+r.IntN(120)) * time.Second
	return b, func(c *controller) {
		c.runFor(begins)
		c.w.locked(func() { c.w.outage = true })
		c.runFor(lasts)
		c.w.locked(func() { c.w.outage = false })
	}
}

func TestOutageIsNoFailedTrial(t *testing.T) {
	eachSeed(t, 4, func(t *testing.T, seed uint64) {
		b, outage := drawOutage(seed)
		if got := b.rollOut(t, b.service, outage); got.gave > 0 {
			t.Errorf("%v: %+v, want no hand-back", b, got)
		}
	})
}

// Chance shifts a single deploy by up to 30 s either way, in the control too. So
// the times are compared as means. The seeds are no subtests, as -run must not
// choose among them.
func TestOutageSlowsNoRollout(t *testing.T) {
	tune.Long(t) // TestOutageIsNoFailedTrial checks what holds in every run
	tune.NoRace(t, "it repeats that test for hours of virtual time")
	const runs = 32
	var later, slower time.Duration
	for seed := range uint64(runs) {
		b, outage := drawOutage(seed)
		control := b.rollOut(t, withoutHandBack(t, b.service), outage)
		got := b.rollOut(t, b.service, outage)
		later += (got.took - control.took) / runs
		slower += (got.delay - control.delay) / runs
	}
	t.Logf("rollouts end %v later, with %v more delay", later, slower)
	if max(later, slower) > tolerance {
		t.Errorf("the larger mean is %v, want at most %v", max(later, slower), tolerance)
	}
}

// The outage begins so late that the first member has made the second one ready. A
// rebalance would take that back, and so slow the rollout.
func TestOutageAfterTheProofStartsNoRebalance(t *testing.T) {
	s := small
	s.configure = retryForEver
	simulate(t, s, func(w *world) {
		w.settled(3, "a")
		first := w.start("b")
		time.Sleep(time.Second)
		second := w.start("b")
		for len(first.consumer.Owned()) == 0 {
			time.Sleep(time.Second / 4)
		}
		time.Sleep(11 * time.Second)
		w.locked(func() { w.outage = true })
		time.Sleep(30 * time.Second)
		if n := first.logged(askMessage); n > 0 || !second.isReady() {
			t.Errorf("%d lines ask to hand back, and ready is %v; want none, and true", n, second.isReady())
		}
	})
}

// A deploy in which no member asks to hand back is the same as its control.
func TestSlowStartIsNoFailedTrial(t *testing.T) {
	tune.Slow(t)
	eachSeed(t, 2, func(t *testing.T, seed uint64) {
		b := drawRetrying(seed)
		b.delivery = deliveries[seed%2] // a batch would never pass while it is cold
		b.fault = startsCold
		got := b.rollOut(t, b.service, func(*controller) {})
		if got.asked > 0 {
			t.Errorf("%v: %+v, want no member to ask", b, got)
		}
	})
}

// A bad image that an outage has hidden is handed back afterwards.
func TestFailedTrialAfterAnOutage(t *testing.T) {
	s := small
	s.configure = retryForEver
	simulate(t, s, func(w *world) {
		w.settled(3, "a")
		w.locked(func() { w.outage = true })
		bad := w.startImage(image{revision: "b", fault: retries})
		time.Sleep(time.Minute)
		during := w.handBacks()
		w.locked(func() { w.outage = false })
		time.Sleep(100 * time.Second)
		if after := bad.logged(handBackMessage); during != 0 || after != 1 {
			t.Errorf("%d hand-backs during the outage and %d after it, want 0 and 1", during, after)
		}
	})
}

// poisonNext makes a partition's next record fail on every revision.
func (w *world) poisonNext(partition int32) {
	id := w.cluster.Produce(strategy.TopicPartition{Topic: topic, Partition: partition}, 1)[0]
	w.locked(func() { w.poison = map[fakecluster.RecordID]bool{id: true} })
}

func TestFailingMemberKeepsWhatNoOlderOneCanTake(t *testing.T) {
	t.Run("none is left", func(t *testing.T) {
		simulate(t, small, func(w *world) {
			old := w.settled(1, "a")[0]
			bad := w.startImage(image{revision: "b", fault: retries})
			time.Sleep(moveTime + handBackTime)
			w.expectOwned(0, bad)
			w.stopWithin(w.close, old)
			time.Sleep(2 * time.Minute)
			w.expectOwned(12, bad)
			if n := w.handBacks(); n != 1 {
				t.Errorf("%d hand-backs, want only the one before the old member stopped", n)
			}
		})
	})
	t.Run("none is eligible", func(t *testing.T) {
		s := small
		s.spec = "rules:testdata/reserved.yaml"
		s.configure = func(c *consumer.Config) { c.Labels = map[string]string{"revision": c.Revision} }
		simulate(t, s, func(w *world) {
			w.settled(2, "a")
			bad := w.startImage(image{revision: "b", fault: retries})
			time.Sleep(2 * time.Minute)
			w.expectOwned(4, bad)
			if n := bad.logged("to older members"); n > 0 {
				t.Errorf("%d lines tell of a hand-back, want none", n)
			}
		})
	})
}

func TestProvenRevisionKeepsItsPartitions(t *testing.T) {
	s := small
	s.configure = retryForEver
	simulate(t, s, func(w *world) {
		w.settled(3, "a")
		canary := w.prove("b")
		rebalances := canary.consumer.Stats().Generation
		w.poisonNext(canary.consumer.Owned()[0].Partitions[0])
		time.Sleep(2 * time.Minute)
		w.expectOwned(3, w.pods...)
		if n := canary.consumer.Stats().Generation - rebalances; n > 0 || canary.isReady() {
			t.Errorf("%d rebalances, and ready is %v; want none, and false", n, canary.isReady())
		}
	})
}

func TestHandBackKeepsTheApplicationsCapacity(t *testing.T) {
	for capacity, want := range map[int32]int{0: 0, 2: 6} {
		simulate(t, small, func(w *world) {
			w.configure = retryForEver
			w.settled(2, "a")
			w.locked(func() { w.brokenUntil = time.Now().Add(time.Minute) })
			next := w.startImage(image{revision: "b", fault: failsAtFirst})
			time.Sleep(moveTime + handBackTime)
			err := next.consumer.SetCapacity(capacity)
			if err != nil {
				t.Fatalf("SetCapacity returns %v, want nil", err)
			}
			time.Sleep(moveTime)
			w.expectOwned(0, next)
			time.Sleep(2 * time.Minute)
			w.expectOwned(want, next)
		})
	}
}

// Each record fails for a while and is then skipped, so the member's health keeps
// changing.
func TestRefusedMemberAsksLessAndLess(t *testing.T) {
	tune.Slow(t)
	s := small
	s.partitions = 3
	s.configure = func(c *consumer.Config) { c.Failure = consumer.FailurePolicy{Retries: 8, Then: consumer.ThenSkip} }
	simulate(t, s, func(w *world) {
		w.settled(2, "a")
		w.locked(func() { w.brokenUntil = time.Now().Add(time.Hour) })
		next := w.startImage(image{revision: "b", fault: failsAtFirst})
		for len(next.consumer.Owned()) == 0 {
			time.Sleep(time.Second / 4)
		}
		w.locked(func() { w.outage = true })
		time.Sleep(20 * time.Minute)
		if n := next.logged("keeps its partitions despite failures"); n < 2 || n > 8 {
			t.Errorf("%d refusals in 20 minutes, want 2 to 8", n)
		}
	})
}

func TestNewcomerDoesNotCondemnAProvenRevision(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.configure = retryForEver
		w.settled(1, "a")
		w.startImage(image{revision: "b", fault: failsAtFirst})
		time.Sleep(time.Minute)
		w.locked(func() { w.brokenUntil = time.Now().Add(time.Hour) })
		w.startImage(image{revision: "b", fault: failsAtFirst})
		time.Sleep(3 * time.Minute)
		w.expectOwned(4, w.pods...)
	})
}

// The revision keeps a topic that only it reads, and that has no records.
func TestRestProvesNothing(t *testing.T) {
	simulate(t, small, func(w *world) {
		w.cluster.CreateTopic("refunds", 1)
		w.settled(2, "a")
		w.configure = func(c *consumer.Config) { c.Topics = append(c.Topics, "refunds") }
		w.startImage(image{revision: "b", fault: retries})
		time.Sleep(150 * time.Second)
		if got := w.reset(); got.delay > handBackTime || w.handBacks() != 2 {
			t.Errorf("a delay of %v with %d hand-backs, want at most %v with 2", got.delay, w.handBacks(), handBackTime)
		}
	})
}

// As after an undo, a good member starts just before the hand-back or during it.
func TestStartingMemberDoesNotStopAHandBack(t *testing.T) {
	for _, after := range []time.Duration{12 * time.Second, 18 * time.Second, 24 * time.Second} {
		simulate(t, small, func(w *world) {
			w.settled(2, "a")
			w.startImage(image{revision: "b", fault: retries})
			time.Sleep(after)
			w.start("a")
			time.Sleep(time.Minute)
			if got := w.reset(); got.delay > handBackTime {
				t.Errorf("a start after %v: a delay of %v, want at most %v", after, got.delay, handBackTime)
			}
		})
	}
}
