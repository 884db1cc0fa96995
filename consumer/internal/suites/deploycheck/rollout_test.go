package deploycheck

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
)

var (
	all   = flag.Bool("all", false, "roll out with every combination of settings")
	seeds = flag.Int("seeds", 0, "the number of bad deploys to draw")
)

// settled starts a group, and waits until it is at rest.
func (w *world) settled(replicas int, revision string) (pods []*pod) {
	for range replicas {
		pods = append(pods, w.start(revision))
	}
	time.Sleep(20*time.Second + 3*w.warmUp)
	w.reset()
	return pods
}

func (p *pod) isReady() bool { return p.ready() == nil }

// measure rolls out a service with five partitions for each member.
func measure(t *testing.T, s service, d deployment, from, to string) (got tally) {
	t.Helper()
	s.partitions = 5 * d.replicas
	simulate(t, s, func(w *world) {
		pods := w.roll(d, w.settled(d.replicas, from), to)
		got = w.reset()
		if s.spec != "load" {
			w.expectOwned(5, pods...)
		}
	})
	t.Logf("revision %q: %.2f loads per partition; %+v", to, float64(got.loads)/float64(s.partitions), got)
	return got
}

func (w *world) expectOwned(n int, pods ...*pod) {
	w.t.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range pods {
		if p.owned != n {
			w.t.Errorf("pod %d owns %d partitions, want %d", slices.Index(w.pods, p), p.owned, n)
		}
	}
}

func expectSmooth(t *testing.T, got tally) {
	t.Helper()
	if got.cold > 0 || got.repeats > 0 || got.delay > 2*time.Second {
		t.Errorf("%d cold moves, %d repeats and a delay of %v", got.cold, got.repeats, got.delay)
	}
}

func expectOnce(t *testing.T, s service, d deployment) {
	t.Helper()
	got := measure(t, s, d, "f7c9", "5b1d")
	expectSmooth(t, got)
	if got.loads > 5*d.replicas*11/10 {
		t.Errorf("%d state loads for %d partitions", got.loads, 5*d.replicas)
	}
}

var (
	quick = service{warmUp: 5 * time.Second, close: time.Minute}
	slow  = service{warmUp: 30 * time.Second, close: 2 * time.Minute}
)

func TestRolloutMovesEachPartitionOnce(t *testing.T) {
	tune.Slow(t)
	var deployments []deployment
	for _, n := range []int{12, 100} {
		for _, surge := range []int{1, n / 4} {
			deployments = append(deployments, deployment{n, surge, 0, 0}, deployment{n, surge, n / 4, 0})
		}
	}
	for i, d := range deployments {
		for j, spec := range []string{"sticky", "load", "rules:testdata/limit.yaml"} {
			for k, s := range []service{quick, slow} {
				if !*all && (d.replicas > 12 || (i+j+2*k)%4 > 0) {
					continue
				}
				s.spec = spec
				t.Run(fmt.Sprintf("%+v %s %v", d, spec, s.warmUp), func(t *testing.T) { expectOnce(t, s, d) })
			}
		}
	}
}

func TestRolloutWithAFullSurge(t *testing.T) {
	expectOnce(t, quick, deployment{replicas: 4, surge: 4, minReady: manifest.minReady})
}

func TestRolloutBeatsTheControl(t *testing.T) {
	tune.Slow(t)
	control := measure(t, quick, defaults, "", "")
	got := measure(t, quick, defaults, "f7c9", "5b1d")
	if got.loads >= control.loads || got.most > control.most || got.cold > control.cold {
		t.Errorf("with revisions %+v; without %+v", got, control)
	}
}

// The advice of docs/consume/use-consumer-callbacks.md, without revisions.
func TestRolloutWithTimeForTwoWarmUps(t *testing.T) {
	tune.Slow(t)
	s := slow
	control := measure(t, s, defaults, "", "")
	s.close = 4 * time.Minute
	if got := measure(t, s, defaults, "", ""); got.cold >= control.cold {
		t.Errorf("%d cold moves, against %d with half the time", got.cold, control.cold)
	}
}

// A pod that joins while another drains must not restart that one's warm-ups.
func TestRolloutWithoutRevisionsIsWarm(t *testing.T) {
	tune.Slow(t)
	d := manifest
	d.minReady = 10 * time.Second
	expectSmooth(t, measure(t, service{warmUp: 5 * time.Second}, d, "", ""))
}

func TestLoadKeepsItsBalance(t *testing.T) {
	tune.Slow(t)
	s := quick
	s.partitions = 20
	s.spec = "load"
	s.delivery = "Workers"
	simulate(t, s, func(w *world) {
		old := w.settled(4, "a")
		hot := old[0].consumer.Owned()[0].Partitions[:3]
		w.locked(func() {
			w.work = func(partition int32) time.Duration {
				if slices.Contains(hot, partition) {
					return 400 * time.Millisecond
				}
				return 50 * time.Millisecond
			}
		})
		even := shares(old)
		time.Sleep(3 * time.Minute)
		before := shares(old)
		after := shares(w.roll(deployment{replicas: 4, surge: 1, unavailable: 1}, old, "b"))
		if slices.Equal(before, even) || !slices.Equal(before, after) {
			w.t.Errorf("by counts %v, by load %v, and after the deploy %v", even, before, after)
		}
	})
}

func shares(pods []*pod) (list []string) {
	for _, p := range pods {
		list = append(list, fmt.Sprint(p.consumer.Owned()))
	}
	slices.Sort(list)
	return list
}

func TestEveryDelivery(t *testing.T) {
	for _, delivery := range deliveries {
		for _, s := range []service{quick, {close: time.Minute}} {
			s.delivery, s.spec = delivery, "sticky"
			t.Run(fmt.Sprint(delivery, " ", s.warmUp), func(t *testing.T) {
				tune.Sample(t)
				expectOnce(t, s, deployment{replicas: 4, surge: 1, unavailable: 1})
			})
		}
	}
}

// The old members have no revision, so they wait for no successor.
func TestFirstDeployWithARevision(t *testing.T) {
	tune.Slow(t)
	d := deployment{replicas: 4, surge: 1}
	control := measure(t, quick, d, "", "")
	if got := measure(t, quick, d, "", "5b1d"); got.loads > control.loads {
		t.Errorf("%d state loads, against %d without a revision", got.loads, control.loads)
	}
}

func TestFewRequestsDuringAWarmUp(t *testing.T) {
	simulate(t, service{partitions: 12, warmUp: 30 * time.Second}, func(w *world) {
		w.settled(3, "")
		time.Sleep(20 * time.Second)
		calm := w.reset().requests
		w.start("")
		time.Sleep(20 * time.Second)
		if got := w.reset().requests; got > 2*calm {
			w.t.Errorf("%d requests, against %d at rest", got, calm)
		}
	})
}
