package deploycheck

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/assignkit/assignkit/internal/wait"
)

// A deployment has the settings of a Kubernetes Deployment.
type deployment struct {
	replicas, surge, unavailable int
	minReady                     time.Duration
}

var (
	defaults = deployment{replicas: 12, surge: 3, unavailable: 3}
	manifest = deployment{replicas: 12, surge: 1, minReady: 30 * time.Second} // as in the guide
)

const probePeriod = time.Second

// A replica is a pod with its restarts.
type replica struct {
	image      *image
	pod        *pod      // nil while no process runs
	startAt    time.Time // of the next process
	backoff    time.Duration
	readySince time.Time
}

// A controller models the Deployment controller and the kubelets. A pod takes 5
// to 15 s to boot, and a stopping one counts for nothing.
type controller struct {
	deployment
	w      *world
	random *rand.Rand
	want   *image
	list   []*replica // the oldest first
}

// control takes over running pods, which it will stop in random order.
func (w *world) control(d deployment, seed uint64, pods []*pod) *controller {
	c := &controller{deployment: d, w: w, random: rand.New(rand.NewPCG(seed, 1)), want: &pods[0].image}
	for _, i := range c.random.Perm(len(pods)) {
		c.list = append(c.list, &replica{image: c.want, pod: pods[i], readySince: time.Now().Add(-time.Hour)})
	}
	return c
}

// runFor reconciles for some time.
func (c *controller) runFor(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(200 * time.Millisecond) {
		for _, r := range c.list {
			c.watch(r)
		}
		c.scaleDown()
		c.scaleUp()
	}
}

// finish waits for the end of the rollout, and returns the pods.
func (c *controller) finish() (pods []*pod) {
	for began := time.Now(); c.count(c.want) < len(c.list) || c.available() < c.replicas; c.runFor(time.Second) {
		if time.Since(began) > time.Hour {
			c.w.t.Fatal("the rollout does not end")
		}
	}
	c.runFor(20*time.Second + 3*c.w.warmUp)
	for _, r := range c.list {
		pods = append(pods, r.pod)
	}
	return pods
}

// roll replaces the old pods, and returns the new ones.
func (w *world) roll(d deployment, old []*pod, revision string) []*pod {
	c := w.control(d, 1, old)
	c.want = &image{revision: revision}
	return c.finish()
}

// watch starts, restarts and probes a replica's process.
func (c *controller) watch(r *replica) {
	switch {
	case r.pod == nil && !time.Now().Before(r.startAt):
		r.pod = c.w.startImage(*r.image)
	case r.pod != nil && (r.pod.killed.Load() || wait.Closed(r.pod.ended)):
		r.pod = nil
		r.startAt = time.Now().Add(r.backoff)
		r.backoff = min(max(2*r.backoff, 10*time.Second), 5*time.Minute)
	}
	switch {
	case r.pod == nil || !r.pod.isReady():
		r.readySince = time.Time{}
	case r.readySince.IsZero():
		r.readySince = time.Now()
	}
}

func (c *controller) isAvailable(r *replica) bool {
	return !r.readySince.IsZero() && time.Since(r.readySince) >= probePeriod+c.minReady
}

func (c *controller) countIf(is func(*replica) bool) (n int) {
	for _, r := range c.list {
		if is(r) {
			n++
		}
	}
	return n
}

func (c *controller) available() int { return c.countIf(c.isAvailable) }

func (c *controller) count(i *image) int {
	return c.countIf(func(r *replica) bool { return r.image == i })
}

func (c *controller) scaleUp() {
	for c.count(c.want) < c.replicas && len(c.list) < c.replicas+c.surge {
		boot := time.Duration(5000+c.random.IntN(10000)) * time.Millisecond
		c.list = append(c.list, &replica{image: c.want, startAt: time.Now().Add(boot)})
	}
}

// scaleDown stops surplus replicas, and the old ones that the rollout can spare.
func (c *controller) scaleDown() {
	for c.count(c.want) > c.replicas {
		c.stopFirst(func(r *replica) bool { return r.image == c.want })
	}
	least := c.replicas - c.unavailable
	starting := c.countIf(func(r *replica) bool { return r.image == c.want && !c.isAvailable(r) })
	for stopped := true; stopped && len(c.list)-starting > least; {
		stopped = c.stopFirst(func(r *replica) bool { return r.image != c.want && !c.isAvailable(r) })
	}
	for stopped := true; stopped && c.available() > least; {
		stopped = c.stopFirst(func(r *replica) bool { return r.image != c.want })
	}
}

func (c *controller) stopFirst(is func(*replica) bool) (found bool) {
	i := slices.IndexFunc(c.list, is)
	if i < 0 {
		return false
	}
	if p := c.list[i].pod; p != nil {
		p.stop()
	}
	c.list = slices.Delete(c.list, i, i+1)
	return true
}
