package manual

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Container is the path of the pod's first container.
const Container = "spec.template.spec.containers"

type object = map[string]any

// A Change edits a manifest. It fails if the page lacks what it builds on, so
// that an edit of the page cannot silently turn a scenario into another.
//
// A path is a list of keys with dots between them. On the way, a list stands
// for its first item.
type Change func(manifest object) error

// Manifest returns the Deployment as JSON, after the changes.
func (p *Page) Manifest(changes ...Change) ([]byte, error) {
	var manifest object
	err := yaml.Unmarshal(p.deployment, &manifest)
	if err != nil {
		return nil, err
	}
	for _, change := range changes {
		err = change(manifest)
		if err != nil {
			return nil, err
		}
	}
	return json.Marshal(manifest)
}

// Set adds or replaces a field. The value is in YAML.
func Set(path, value string) Change {
	return edit(path, func(parent object, key string) error {
		var parsed any
		err := yaml.Unmarshal([]byte(value), &parsed)
		parent[key] = parsed
		return err
	})
}

// Remove removes a field.
func Remove(path string) Change {
	return edit(path, func(parent object, key string) error {
		if parent[key] == nil {
			return fmt.Errorf("the manifest has no %s", key)
		}
		delete(parent, key)
		return nil
	})
}

// RemoveEnv removes one of the container's environment variables.
func RemoveEnv(name string) Change {
	return edit(Container+".env", func(container object, key string) error {
		env, _ := container[key].([]any)
		i := slices.IndexFunc(env, func(item any) bool {
			variable, _ := item.(object)
			return variable["name"] == name
		})
		if i < 0 {
			return fmt.Errorf("the manifest has no variable %s", name)
		}
		container[key] = slices.Delete(env, i, i+1)
		return nil
	})
}

// AddEnv adds an environment variable, whose value is a field of the pod.
func AddEnv(name, fieldPath string) Change {
	return edit(Container+".env", func(container object, key string) error {
		env, _ := container[key].([]any)
		source := object{"fieldRef": object{"fieldPath": fieldPath}}
		container[key] = append(env, object{"name": name, "valueFrom": source})
		return nil
	})
}

// SetTag replaces the tag of the container's image.
func SetTag(tag string) Change {
	return edit(Container+".image", func(container object, key string) error {
		image, _ := container[key].(string)
		name, _, tagged := strings.CutLast(image, ":")
		if !tagged {
			return fmt.Errorf("the image %q has no tag", image)
		}
		container[key] = name + ":" + tag
		return nil
	})
}

// edit returns a change that calls do with a path's last key and its object.
func edit(path string, do func(parent object, key string) error) Change {
	keys := strings.Split(path, ".")
	last := len(keys) - 1
	return func(parent object) error {
		for _, key := range keys[:last] {
			parent = firstObject(parent[key])
			if parent == nil {
				return fmt.Errorf("changing %s: the manifest has no %s", path, key)
			}
		}
		err := do(parent, keys[last])
		if err != nil {
			return fmt.Errorf("changing %s: %w", path, err)
		}
		return nil
	}
}

// firstObject returns an object, the first object of a list, or nil.
func firstObject(value any) object {
	list, _ := value.([]any)
	if len(list) > 0 {
		value = list[0]
	}
	result, _ := value.(object)
	return result
}
