package main

import (
	"context"
	"net/http"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
)

// autoscaledWork is the time that a record takes under an HPA. At 24 records a
// second, it keeps 2.7 members with two workers busy. With headroom, that is 4.
const autoscaledWork = 224 * time.Millisecond

// createAutoscaler creates the HPA that KEDA makes from the ScaledObject.
func (t *experiment) createAutoscaler(ctx context.Context) error {
	scaler := t.page.Scaler
	metric := cluster.Object{
		"metric": cluster.Object{"name": cluster.Metric},
		"target": cluster.Object{"type": "AverageValue", "averageValue": scaler.Threshold},
	}
	return t.cluster.Send(ctx, http.MethodPost, t.autoscalersPath(), cluster.Object{
		"metadata": cluster.Object{"name": t.page.Name},
		"spec": cluster.Object{
			"scaleTargetRef": cluster.Object{"apiVersion": "apps/v1", "kind": "Deployment", "name": t.page.Name},
			"minReplicas":    scaler.MinReplicas,
			"maxReplicas":    scaler.MaxReplicas,
			"metrics":        []cluster.Object{{"type": "External", "external": metric}},
		},
	})
}

func (t *experiment) autoscalersPath() string {
	return "/apis/autoscaling/v2/namespaces/" + t.namespace + "/horizontalpodautoscalers"
}

// awaitAutoscaler waits until the HPA has received a value. Without one it
// would keep the replicas, and so meet every limit.
func (t *experiment) awaitAutoscaler(ctx context.Context) error {
	return t.await(ctx, "the HPA to get the gauge", func() bool {
		var hpa struct {
			Status struct {
				Conditions []struct{ Type, Status string }
			}
		}
		err := t.cluster.Get(ctx, t.autoscalersPath()+"/"+t.page.Name, &hpa)
		if err != nil {
			t.timeline.Print("reading the HPA failed: ", err)
		}
		for _, condition := range hpa.Status.Conditions {
			if condition.Type == "ScalingActive" {
				return condition.Status == "True"
			}
		}
		return false
	})
}

// A gauge supplies an experiment's HPA with the result of the page's query.
type gauge struct{ experiment *experiment }

func (g gauge) Targets() map[string]string {
	addresses := map[string]string{}
	for _, p := range g.experiment.kubelet.Pods() {
		if p.Address != "" {
			addresses[p.Name] = p.Address
		}
	}
	return addresses
}

func (g gauge) Value(ctx context.Context) (float64, error) {
	t := g.experiment
	value, err := t.cluster.Query(ctx, t.page.Scaler.Query(t.namespace))
	if err != nil {
		t.timeline.Print("the HPA's query failed: ", err)
		return 0, err
	}
	t.timeline.Printf("the HPA's query returns %.2f", value)
	g.logReasons(ctx)
	return value, nil
}

// logReasons adds the gauge's present value and its reason to the timeline.
func (g gauge) logReasons(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for _, address := range g.Targets() {
		var status struct {
			Load struct {
				Needed float64 `json:"members_needed"`
				Reason string  `json:"members_needed_reason"`
			}
		}
		err := g.experiment.cluster.GetURL(ctx, "http://"+address+"/status", &status)
		if err == nil && status.Load.Needed > 0 { // a starting pod has no status
			g.experiment.timeline.Printf("the gauge is %.2f: %s", status.Load.Needed, status.Load.Reason)
		}
	}
}
