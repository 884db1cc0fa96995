package manual

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A Scaler holds the settings from which KEDA makes an HPA.
type Scaler struct {
	MinReplicas, MaxReplicas int
	// Threshold is the query's value for each replica.
	Threshold string

	query, matcher string
}

// Query returns the Prometheus query, for another consumer group.
func (s Scaler) Query(group string) string {
	return strings.ReplaceAll(s.query, s.matcher, groupMatcher(group))
}

func groupMatcher(group string) string { return fmt.Sprintf("group=%q", group) }

func parseScaler(text []byte, group string) (Scaler, error) {
	var object struct {
		Spec struct {
			Min      int `yaml:"minReplicaCount"`
			Max      int `yaml:"maxReplicaCount"`
			Triggers []struct {
				MetricType string `yaml:"metricType"`
				Metadata   struct{ Query, Threshold string }
			}
		}
	}
	err := yaml.Unmarshal(text, &object)
	if err != nil {
		return Scaler{}, fmt.Errorf("reading the ScaledObject: %w", err)
	}
	spec := object.Spec
	if len(spec.Triggers) != 1 || spec.Triggers[0].MetricType != "AverageValue" {
		return Scaler{}, fmt.Errorf("the ScaledObject has the triggers %+v; it needs one AverageValue", spec.Triggers)
	}
	trigger := spec.Triggers[0].Metadata
	matcher := groupMatcher(group)
	if !strings.Contains(trigger.Query, matcher) {
		return Scaler{}, fmt.Errorf("the query %s does not select %s", trigger.Query, matcher)
	}
	return Scaler{
		MinReplicas: spec.Min, MaxReplicas: spec.Max, Threshold: trigger.Threshold,
		query: trigger.Query, matcher: matcher,
	}, nil
}
