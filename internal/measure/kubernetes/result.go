package main

import (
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
