// Package manual reads the manifests that the manual prints, and
// changes them for a scenario.
package manual

import (
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
)

// A Page holds the manifests of a Markdown page.
type Page struct {
	// Name is the Deployment's name, which is also that of its consumer group.
	Name string
	// Scaler holds the settings of the ScaledObject.
	Scaler Scaler

	deployment []byte
}

var yamlBlock = regexp.MustCompile("(?ms)^```yaml\r?\n(.*?)^```")

// Parse reads a page's first Deployment and its first ScaledObject.
func Parse(markdown []byte) (*Page, error) {
	name, deployment, err := find(markdown, "Deployment")
	if err != nil {
		return nil, err
	}
	_, scaledObject, err := find(markdown, "ScaledObject")
	if err != nil {
		return nil, err
	}
	scaler, err := parseScaler(scaledObject, name)
	if err != nil {
		return nil, err
	}
	return &Page{Name: name, Scaler: scaler, deployment: deployment}, nil
}

// find returns the name and text of the first manifest of a kind.
func find(markdown []byte, kind string) (name string, text []byte, err error) {
	for i, match := range yamlBlock.FindAllSubmatch(markdown, -1) {
		var head struct {
			Kind     string
			Metadata struct{ Name string }
		}
		err = yaml.Unmarshal(match[1], &head)
		if err != nil {
			return "", nil, fmt.Errorf("YAML block %d: %w", i+1, err)
		}
		if head.Kind == kind {
			return head.Metadata.Name, match[1], nil
		}
	}
	return "", nil, fmt.Errorf("no YAML block has the kind %s", kind)
}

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
