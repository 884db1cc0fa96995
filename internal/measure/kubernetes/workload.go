package main

import "context"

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
