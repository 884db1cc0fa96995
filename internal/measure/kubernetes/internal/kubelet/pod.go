package kubelet

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/assignkit/assignkit/internal/delay"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
	"github.com/assignkit/assignkit/internal/wait"
)

// A pod takes one Pod object from its creation to its removal.
type pod struct {
	kubelet   *Kubelet
	object    podObject
	container container
	startUp   time.Duration
	deleted   chan struct{} // closed when deletion is requested
	grace     time.Duration // set before deleted is closed
	state     Pod           // guarded by the kubelet's mutex
}

func (p *pod) run(ctx context.Context) error {
	p.log("created with %s", p.container.Image)
	err := p.bind(ctx)
	if err != nil {
		return err
	}
	err = p.keepRunning(ctx)
	if err != nil {
		return fmt.Errorf("pod %s: %w", p.object.Metadata.Name, err)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	p.update(func(state *Pod) { state.Gone = time.Now() })
	p.log("gone")
	return p.send(ctx, http.MethodDelete, "", cluster.Object{
		"gracePeriodSeconds": 0, "preconditions": cluster.Object{"uid": p.object.Metadata.UID},
	})
}

// bind waits for room on a node, unless the pod is deleted first.
func (p *pod) bind(ctx context.Context) error {
	for pause := time.Duration(0); p.survives(ctx, pause); pause = 500 * time.Millisecond {
		node, err := p.kubelet.reserveNode(ctx, p)
		if err != nil {
			return err
		}
		if node != "" {
			p.log("bound to %s", node)
			return p.send(ctx, http.MethodPost, "/binding", cluster.Object{
				"metadata": cluster.Object{"name": p.object.Metadata.Name, "uid": p.object.Metadata.UID},
				"target":   cluster.Object{"kind": "Node", "name": node},
			})
		}
	}
	return nil
}

// keepRunning starts the container, and restarts it until the pod is deleted.
func (p *pod) keepRunning(ctx context.Context) error {
	pause := p.startUp
	for restarts := 0; p.survives(ctx, pause); restarts++ {
		err := p.runContainer(ctx)
		if err != nil {
			return err
		}
		pause = backOff(restarts)
	}
	return nil
}

// backOff returns the wait after an exit, given the restarts before it. As in
// Kubernetes, the first restart is immediate.
func backOff(restarts int) time.Duration {
	if restarts == 0 {
		return 0
	}
	return delay.Doubled(10*time.Second, 5*time.Minute, restarts-1)
}

// survives waits for the given time. It returns false as soon as the pod is
// deleted or ctx ends.
func (p *pod) survives(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-p.deleted:
	case <-ctx.Done():
	}
	return ctx.Err() == nil && !p.isDeleted()
}

func (p *pod) isDeleted() bool { return wait.Closed(p.deleted) }

// markDeleted starts the termination. Only the watch's goroutine may call it.
func (p *pod) markDeleted(grace time.Duration) {
	if p.isDeleted() {
		return
	}
	p.log("terminating")
	p.update(func(state *Pod) { state.Deleted = time.Now() })
	p.grace = grace
	close(p.deleted)
}

// reportReady writes the status, from which the controllers pace a rollout.
func (p *pod) reportReady(ctx context.Context, ready bool) error {
	status := "False"
	if ready {
		status = "True"
	}
	now := time.Now().Format(time.RFC3339)
	condition := cluster.Object{"type": "Ready", "status": status, "lastTransitionTime": now}
	return p.send(ctx, http.MethodPatch, "/status", cluster.Object{
		"status": cluster.Object{"phase": "Running", "conditions": []cluster.Object{condition}},
	})
}

// send sends a request about the pod, which may have been removed meanwhile.
func (p *pod) send(ctx context.Context, method, subresource string, body cluster.Object) error {
	path := p.kubelet.podsPath() + "/" + p.object.Metadata.Name + subresource
	err := p.kubelet.config.Cluster.Send(ctx, method, path, body)
	if cluster.IsGone(err) {
		return nil
	}
	return err
}

func (p *pod) update(change func(*Pod)) {
	p.kubelet.mu.Lock()
	defer p.kubelet.mu.Unlock()
	change(&p.state)
}

func (p *pod) log(format string, args ...any) {
	p.kubelet.config.Timeline.Print(p.object.Metadata.Name, " ", fmt.Sprintf(format, args...))
}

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
