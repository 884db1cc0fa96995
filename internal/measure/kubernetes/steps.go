package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// perform runs steps until one fails.
func (t *experiment) perform(ctx context.Context, steps ...step) error {
	for _, do := range steps {
		err := do(t, ctx)
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *experiment) kubectl(ctx context.Context, input []byte, args ...string) error {
	t.timeline.Print("kubectl ", strings.Join(args, " "))
	return t.cluster.Kubectl(ctx, t.namespace, input, args...)
}

func apply(changes ...manual.Change) step {
	return func(t *experiment, ctx context.Context) error {
		manifest, err := t.manifest(t.page, changes...)
		if err != nil {
			return err
		}
		return t.kubectl(ctx, manifest, "apply", "--filename=-")
	}
}

// deployTag applies the manifest with another image.
func deployTag(tag string) step { return apply(manual.SetTag(tag)) }

func rollout(verb string) step {
	return func(t *experiment, ctx context.Context) error {
		return t.kubectl(ctx, nil, "rollout", verb, t.workloadName())
	}
}

func scale(replicas int) step {
	return func(t *experiment, ctx context.Context) error {
		return t.kubectl(ctx, nil, "scale", t.workloadName(), fmt.Sprint("--replicas=", replicas))
	}
}

func (t *experiment) createBudget(ctx context.Context) error {
	name := t.page.Name
	return t.kubectl(ctx, nil, "create", "poddisruptionbudget", name, "--selector=app="+name, "--max-unavailable=1")
}

// drain drains a node, and then lets it take pods again.
func drain(node int) step {
	return func(t *experiment, ctx context.Context) error {
		err := t.kubectl(ctx, nil, "drain", t.kubelet.Node(node), "--timeout="+patience.String())
		if err != nil {
			return err
		}
		return t.kubectl(ctx, nil, "uncordon", t.kubelet.Node(node))
	}
}

// undoBadImage notes what the bad image has done, and undoes its rollout.
func (t *experiment) undoBadImage(ctx context.Context) error {
	t.result.undo = &undoFigures{stopped: countStoppedGoodPods(t.kubelet.Pods()), peakBefore: t.mostReplicas}
	t.mostReplicas = 0
	return t.perform(ctx, rollout("undo"))
}

func (t *experiment) writeBadRecord(context.Context) error {
	t.timeline.Print("writing a bad record")
	t.producer.badRecord.Store(true)
	return nil
}

// pause returns a step that only watches the workload for the given time.
func pause(d time.Duration) step {
	return func(t *experiment, ctx context.Context) error {
		end := time.Now().Add(d)
		return t.await(ctx, "the end of a pause", func() bool { return time.Now().After(end) })
	}
}

// awaitRollout waits until all pods are up to date and available, and the
// others have gone.
func (t *experiment) awaitRollout(ctx context.Context) error {
	err := t.await(ctx, "the end of the rollout", func() bool {
		return t.workload.isRolledOut() && countPresentPods(t.kubelet.Pods()) == t.workload.Spec.Replicas
	})
	t.result.rollout = time.Since(t.trigger)
	return err
}

const (
	// patience limits each wait for the workload.
	patience = 8 * time.Minute
	// lossPatience is how long a record may remain unhandled after the experiment.
	lossPatience = 2 * time.Minute
)

// await reads the workload and the journal each second, until done holds.
func (t *experiment) await(ctx context.Context, what string, done func() bool) error {
	deadline := time.Now().Add(patience)
	for time.Now().Before(deadline) {
		err := t.readWorkload(ctx)
		if err != nil {
			return err
		}
		t.events, err = t.journal.All()
		if err != nil {
			return err
		}
		if done() {
			return nil
		}
		err = poll.Sleep(ctx, time.Second)
		if err != nil {
			return err
		}
	}
	return fmt.Errorf("waited %v in vain for %s", patience, what)
}

// awaitStable waits until partitions have stopped moving and have caught up.
func (t *experiment) awaitStable(ctx context.Context) error {
	return t.await(ctx, "a stable group without a backlog", func() bool {
		members := t.workload.Spec.Replicas
		if t.autoscaled {
			members = 1 // the load assignor may leave a spare member idle
		}
		return journal.IsStable(t.events, time.Now(), t.partitions, members)
	})
}

// awaitRecords waits until all stored records are handled, or count as lost.
func (t *experiment) awaitRecords(ctx context.Context, stored []int64) error {
	deadline := time.Now().Add(lossPatience)
	return t.await(ctx, "the last records", func() bool {
		return journal.Measure(t.events, t.trigger, stored).Lost == 0 || time.Now().After(deadline)
	})
}

// A workload has the fields that a Deployment and a StatefulSet share.
type workload struct {
	Metadata struct{ Generation int }
	Spec     struct{ Replicas int }
	Status   struct{ ObservedGeneration, Replicas, UpdatedReplicas, AvailableReplicas int }
}

// isRolledOut reports whether all pods are up to date and available.
func (w workload) isRolledOut() bool {
	wanted := w.Spec.Replicas
	status := w.Status
	return status.ObservedGeneration >= w.Metadata.Generation &&
		status.Replicas == wanted && status.UpdatedReplicas == wanted && status.AvailableReplicas == wanted
}

// workloadName returns the name for kubectl and for the API's paths.
func (t *experiment) workloadName() string {
	if t.statefulSet {
		return "statefulsets/" + t.page.Name
	}
	return "deployments/" + t.page.Name
}

func (t *experiment) readWorkload(ctx context.Context) error {
	var w workload
	err := t.cluster.Get(ctx, "/apis/apps/v1/namespaces/"+t.namespace+"/"+t.workloadName(), &w)
	if err != nil {
		return err
	}
	replicas := w.Spec.Replicas
	if replicas != t.workload.Spec.Replicas {
		t.timeline.Print("replicas: ", replicas)
	}
	t.workload = w
	t.mostReplicas = max(t.mostReplicas, replicas)
	return nil
}
