package deploycheck

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/assignkit/assignkit/consumer"
	"github.com/assignkit/assignkit/internal/testkit/tune"
)

// An image is a version of the application.
type image struct {
	revision string
	fault    fault
	step     step // may be nil

	onFailure func(*consumer.Consumer) // called when the step fails; may be nil
}

// A fault is what is wrong with an image.
type fault string

const (
	killedLoading fault = "is killed while it loads state"
	cannotLoad    fault = "cannot load state"
	failsRecords  fault = "ends at its first record"
	retries       fault = "retries its first record for ever"
	retriesLoad   fault = "retries loading state for ever"
	failsAtFirst  fault = "fails every record until the world's brokenUntil"
	startsCold    fault = "is slow at first, and needs two attempts for each record"
)

// An image that starts cold needs coldWork more for each attempt, for coldTime.
const (
	coldTime = 50 * time.Second
	coldWork = 12 * time.Second
)

var errFault = errors.New("the image is faulty")

// sessionTimeout is the default, for which a killed member blocks rebalances.
const sessionTimeout = 45 * time.Second

// A badDeploy rolls out a faulty image, and undoes that.
type badDeploy struct {
	service
	deployment
	fault     fault
	seed      uint64
	undoAfter time.Duration // the default is 2 minutes
}

// A damage is what a bad deploy has cost.
type damage struct {
	stopped int // good pods
	delay   time.Duration
}

func (d damage) String() string {
	return fmt.Sprintf("%d pods stopped and a delay of %v", d.stopped, d.delay)
}

func drawBadDeploy(seed uint64) badDeploy {
	r := rand.New(rand.NewPCG(seed, 2))
	b := badDeploy{service: quick, deployment: manifest, seed: seed}
	b.fault = []fault{killedLoading, cannotLoad, failsRecords, retries}[seed%4]
	b.replicas = 2 + r.IntN(4)
	b.surge = 1 + r.IntN(b.replicas)
	b.minReady = []time.Duration{10 * time.Second, manifest.minReady}[r.IntN(2)]
	b.partitions = b.replicas * (4 + r.IntN(3))
	b.spec = []string{"sticky", "load"}[r.IntN(2)]
	b.delivery = deliveries[r.IntN(3)] // those whose handlers can fail
	if b.fault == killedLoading {
		b.delivery = deliveries[r.IntN(len(deliveries))]
	}
	return b
}

func (b badDeploy) String() string {
	return fmt.Sprintf("seed %d, %s, %s, %+v, an image that %s", b.seed, b.spec, b.delivery, b.deployment, b.fault)
}

func (b badDeploy) run(t *testing.T, from, to string) (d damage) {
	simulate(t, b.service, func(w *world) {
		c := w.control(b.deployment, b.seed, w.settled(b.replicas, from))
		good := c.want
		c.want = &image{revision: to, fault: b.fault}
		c.runFor(cmp.Or(b.undoAfter, 2*time.Minute))
		d.stopped = b.replicas - c.count(good)
		c.want = good
		c.finish()
		c.runFor(time.Minute) // a killed member's session expires
		d.delay = w.reset().delay
	})
	return d
}

func TestBadImageIsNoWorseWithRevisions(t *testing.T) {
	tune.Slow(t)
	for seed := range uint64(cmp.Or(*seeds, min(8, tune.Cases(16)))) {
		b := drawBadDeploy(seed)
		control := b.run(t, "", "")
		got := b.run(t, "a", "b")
		if got.stopped > control.stopped || got.delay > control.delay+10*time.Second {
			t.Errorf("%v: with revisions %v; without %v", b, got, control)
		}
	}
}

// An old pod that stops before any new one has started waits for a successor. If
// that is killed, its partitions stall, but they do not go to it again.
func TestKilledSuccessorCostsOneSession(t *testing.T) {
	tune.Slow(t)
	b := badDeploy{service: small, deployment: manifest, fault: killedLoading}
	b.replicas, b.unavailable = 4, 1
	control := b.run(t, "", "")
	got := b.run(t, "a", "b")
	if got.stopped > control.stopped || got.delay > control.delay+sessionTimeout {
		t.Errorf("with revisions %v; without %v", got, control)
	}
}
