package main

import (
	"errors"
	"fmt"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/kubelet"
)

// A result holds the figures of an experiment. README.md defines them.
type result struct {
	setup setup
	err   error // why the experiment has no figures

	journal.Figures
	stop         time.Duration // the longest from a deletion to the exit
	rollout      time.Duration
	mostReplicas int          // since the undo, if there is one
	undo         *undoFigures // nil without a bad image
	slowestWrite time.Duration
	alerts       []string // those that fired

	misses []string // the limits that the figures miss
}

// undoFigures cover the time until a bad image's rollout is undone.
type undoFigures struct {
	stopped    int // good pods
	peakBefore int // replicas
}

// peak returns the most replicas, until the undo if there is one.
func (r *result) peak() int {
	if r.undo != nil {
		return r.undo.peakBefore
	}
	return r.mostReplicas
}

func longestStop(pods []kubelet.Pod) (longest time.Duration) {
	for _, p := range pods {
		if !p.Gone.IsZero() {
			longest = max(longest, p.Gone.Sub(p.Deleted))
		}
	}
	return longest
}

// countStoppedGoodPods counts the deleted pods that have the first pod's image.
func countStoppedGoodPods(pods []kubelet.Pod) int {
	count := 0
	for _, p := range pods {
		if p.Image == pods[0].Image && !p.Deleted.IsZero() {
			count++
		}
	}
	return count
}

func countPresentPods(pods []kubelet.Pod) int {
	count := 0
	for _, p := range pods {
		if p.Gone.IsZero() {
			count++
		}
	}
	return count
}

// limits say what must hold in a scenario. A zero field sets no limit. Besides,
// no experiment may lose a record or have the wrong alerts. Most controls have no other
// limit.
type limits struct {
	loads    float64       // the most state loads per partition
	warm     bool          // no move is cold
	stop     time.Duration // the longest that a pod takes to stop
	delay    time.Duration // the longest that a record waits
	plainToo bool          // the plain control has these limits too
	replicas int           // the most replicas, until an undo
	// noWorseThanPlain allows no more stopped good pods than the plain control
	// has, and a delay of at most extraDelay more.
	noWorseThanPlain bool
}

const extraDelay = 10 * time.Second

// hasLimits reports whether the scenario's limits apply to a setup.
func (s setup) hasLimits() bool {
	return s.control == noControl || s.control == plain && s.limits.plainToo
}

// judge notes in each result which limits it misses.
func judge(results []*result) {
	measured := map[setup]*result{}
	for _, r := range results {
		if r.err == nil {
			measured[r.setup] = r
		}
	}
	for s, r := range measured {
		r.require(r.Lost == 0, "%d records were lost; want none", r.Lost)
		r.checkAlerts()
		if s.hasLimits() {
			r.checkLimits(s.limits)
		}
		if s.control == noControl && s.limits.noWorseThanPlain {
			r.compareWith(measured[setup{s.scenario, plain}])
		}
	}
}

func (r *result) checkLimits(l limits) {
	r.require(l.loads == 0 || r.Loads <= l.loads, "%.2f loads per partition; want at most %.2f", r.Loads, l.loads)
	r.require(!l.warm || r.Cold == 0, "%d cold moves; want none", r.Cold)
	r.require(l.stop == 0 || r.stop <= l.stop,
		"a pod took %s s to stop; want at most %s s", inSeconds(r.stop), inSeconds(l.stop))
	r.require(l.delay == 0 || r.Delay <= l.delay,
		"a delay of %s s; want at most %s s", inSeconds(r.Delay), inSeconds(l.delay))
	r.require(l.replicas == 0 || r.peak() <= l.replicas, "%d replicas; want at most %d", r.peak(), l.replicas)
}

// checkAlerts applies to controls too. Scenarios in which moves must be warm are
// the healthy ones.
func (r *result) checkAlerts() {
	silent := len(r.alerts) == 0
	r.require(silent || !r.setup.limits.warm, "the alerts %v fired; want none", r.alerts)
	r.require(!silent || r.Delay < outageDelay || r.setup.control == franz,
		"no alert fired for a delay of %s s; want one", inSeconds(r.Delay))
}

func (r *result) compareWith(control *result) {
	if control == nil {
		r.misses = append(r.misses, "its plain control has no figures to compare with")
		return
	}
	r.require(r.undo.stopped <= control.undo.stopped,
		"%d good pods stopped; want at most %d, as without a revision", r.undo.stopped, control.undo.stopped)
	allowed := control.Delay + extraDelay
	r.require(r.Delay <= allowed, "a delay of %s s; want at most %s s, which is %s s more than without a revision",
		inSeconds(r.Delay), inSeconds(allowed), inSeconds(extraDelay))
}

func (r *result) require(holds bool, format string, args ...any) {
	if !holds {
		r.misses = append(r.misses, fmt.Sprintf(format, args...))
	}
}

// failures returns an error with a line for each failed experiment and missed limit.
func failures(results []*result) error {
	var errs []error
	for _, r := range results {
		if r.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", r.setup, r.err))
		}
		for _, miss := range r.misses {
			errs = append(errs, fmt.Errorf("%s: %s", r.setup, miss))
		}
	}
	return errors.Join(errs...)
}
