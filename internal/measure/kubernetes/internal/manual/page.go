// Package manual reads the manifests that the manual prints, and
// changes them for a scenario.
package manual

import (
	"fmt"
	"regexp"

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
