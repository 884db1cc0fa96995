package main

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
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
		type condition struct{ Type, Status string }
		var hpa struct {
			Status struct{ Conditions []condition }
		}
		err := t.cluster.Get(ctx, t.autoscalersPath()+"/"+t.page.Name, &hpa)
		if err != nil {
			t.timeline.Print("reading the HPA failed: ", err)
		}
		return slices.Contains(hpa.Status.Conditions, condition{Type: "ScalingActive", Status: "True"})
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

const (
	// haste is how many times shorter the alerts' times are in an experiment.
	haste = 5
	// outageDelay is a delay that must fire an alert, after 7.5 minutes at full length.
	outageDelay = 90 * time.Second
)

// These match a rule's durations, and its thresholds, such as "5 * 60".
var (
	ruleDuration = regexp.MustCompile(`(\[|offset |for: |interval: )(\d+)([smhd])\b`)
	ruleMinute   = regexp.MustCompile(` \* 60\b`)
)

var unitSeconds = map[string]int{"s": 1, "m": 60, "h": 60 * 60, "d": 24 * 60 * 60}

// hasten shortens all times in a file of rules.
func hasten(rules string) string {
	rules = ruleDuration.ReplaceAllStringFunc(rules, func(match string) string {
		parts := ruleDuration.FindStringSubmatch(match)
		n, _ := strconv.Atoi(parts[2]) // it has only digits
		return fmt.Sprintf("%s%ds", parts[1], n*unitSeconds[parts[3]]/haste)
	})
	return ruleMinute.ReplaceAllString(rules, fmt.Sprint(" * ", 60/haste))
}

// readAlerts notes the alerts of the whole experiment, including its start.
func (t *experiment) readAlerts(ctx context.Context) (err error) {
	if t.control != franz {
		t.result.alerts, err = t.cluster.FiredAlerts(ctx, t.namespace)
	}
	return err
}
