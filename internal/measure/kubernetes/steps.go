package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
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
