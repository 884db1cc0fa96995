package kubelet

import (
	"fmt"
	"time"
)

// A podObject has the fields of a Pod that the kubelet reads. The API server
// has filled in their defaults.
type podObject struct {
	Metadata struct {
		Name, UID                  string
		Labels                     map[string]string
		DeletionGracePeriodSeconds *seconds
	}
	Spec struct {
		Containers                    []container
		TerminationGracePeriodSeconds seconds
	}
}

type container struct {
	Image string
	Args  []string
	Env   []struct {
		Name, Value string
		ValueFrom   *struct{ FieldRef struct{ FieldPath string } }
	}
	LivenessProbe, ReadinessProbe *probe
}

type seconds int

func (s seconds) duration() time.Duration { return time.Duration(s) * time.Second }

// gracePeriod returns the time from the start of termination to SIGKILL.
func (o *podObject) gracePeriod() time.Duration {
	if o.Metadata.DeletionGracePeriodSeconds != nil {
		return o.Metadata.DeletionGracePeriodSeconds.duration()
	}
	return o.Spec.TerminationGracePeriodSeconds.duration()
}

// environment returns the first container's variables, as NAME=value.
func (o *podObject) environment() ([]string, error) {
	fields := map[string]string{"metadata.name": o.Metadata.Name}
	for key, value := range o.Metadata.Labels {
		fields["metadata.labels['"+key+"']"] = value
	}
	var env []string
	for _, variable := range o.Spec.Containers[0].Env {
		value := variable.Value
		if variable.ValueFrom != nil {
			value = fields[variable.ValueFrom.FieldRef.FieldPath]
			if value == "" {
				return nil, fmt.Errorf("%s comes from neither the pod's name nor one of its labels", variable.Name)
			}
		}
		env = append(env, variable.Name+"="+value)
	}
	return env, nil
}
