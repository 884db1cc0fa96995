package main

import "context"

// A workload has the fields that a Deployment and a StatefulSet share.
type workload struct {
	Metadata struct{ Generation int }
	Spec     struct{ Replicas int }
	Status   struct{ ObservedGeneration, Replicas, UpdatedReplicas, ReadyReplicas, AvailableReplicas int }
}

// isObserved reports whether the status reflects the latest change.
func (w workload) isObserved() bool { return w.Status.ObservedGeneration >= w.Metadata.Generation }

// isRolledOut reports whether all pods are up to date and available.
func (w workload) isRolledOut() bool {
	wanted := w.Spec.Replicas
	status := w.Status
	return w.isObserved() &&
		status.Replicas == wanted && status.UpdatedReplicas == wanted && status.AvailableReplicas == wanted
}

// A replicaRange holds the values that a workload's replicas have had.
type replicaRange struct{ first, fewest, most int }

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
	t.replicaRange.fewest = min(t.replicaRange.fewest, replicas)
	t.replicaRange.most = max(t.replicaRange.most, replicas)
	return nil
}
