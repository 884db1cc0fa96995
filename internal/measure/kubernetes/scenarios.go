package main

import (
	"cmp"
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
)

// A scenario is a workload, something that happens to it, and what must hold.
// README.md describes each.
type scenario struct {
	name        string
	controls    []control
	changes     []manual.Change
	statefulSet bool // the changes make the workload a StatefulSet

	replicas, partitions int
	startUp              time.Duration // see kubelet.Config
	room                 int           // see kubelet.Config
	sidecar              time.Duration // see app.Settings
	autoscaled           bool

	steps  []step
	limits limits
}

// A step does one thing to an experiment's workload, or waits.
type step func(*experiment, context.Context) error

var (
	healthy = limits{loads: 1.1, warm: true}
	restart = []step{rollout("restart"), (*experiment).awaitRollout}
	noSurge = []manual.Change{manual.Set("spec.strategy.rollingUpdate", "{maxSurge: 0, maxUnavailable: 1}")}
)

var scenarios = withDefaults([]*scenario{
	{name: "restart", steps: restart, limits: healthy},
	{
		name:     "defaults",
		changes:  []manual.Change{manual.Remove("spec.strategy"), manual.Remove("spec.minReadySeconds")},
		replicas: 12, partitions: 60, startUp: 10 * time.Second, steps: restart, limits: healthy,
	},
	{name: "no-surge", changes: noSurge, steps: restart, limits: healthy},
	{
		// No successor can start in time, so partitions must move twice.
		name: "no-room", changes: noSurge, room: 4, steps: restart, limits: limits{warm: true},
	},
	{
		name: "drain", replicas: 6, limits: healthy,
		steps: []step{(*experiment).createBudget, drain(0), drain(1), (*experiment).awaitRollout},
	},
	{
		name:    "scale-in",
		changes: []manual.Change{manual.Remove("spec.template.spec.terminationGracePeriodSeconds")},
		steps:   []step{scale(3), (*experiment).awaitRollout}, limits: healthy,
	},
	{
		// A pod stops before its replacement starts, so partitions move twice.
		name: "statefulset", controls: []control{static, franz}, statefulSet: true,
		changes: []manual.Change{
			manual.Set("kind", "StatefulSet"), manual.Remove("spec.strategy"), manual.RemoveEnv(revisionVariable),
			manual.Set("spec.podManagementPolicy", "Parallel"), // the first pods start together
		},
		steps: restart, limits: limits{warm: true},
	},
	{
		name: "sidecar", replicas: 3, sidecar: 5 * time.Second, steps: restart,
		limits: limits{stop: 30 * time.Second, delay: 15 * time.Second, plainToo: true},
	},
	{
		name:     "sigkill",
		changes:  []manual.Change{manual.Set("spec.template.spec.terminationGracePeriodSeconds", "5")},
		replicas: 3, steps: restart, limits: limits{delay: 15 * time.Second, plainToo: true},
	},
	badImage("bad-oom", app.OutOfMemory),
	badImage("bad-fails", app.Fails),
	badImage("bad-retries", app.Retries),
	badImage("bad-retries-10s", app.Retries, manual.Set("spec.minReadySeconds", "10")),
	withControls(badImage("bad-assign", app.CannotLoad), plain),
	{
		name: "crash-loop", controls: []control{},
		steps: []step{
			(*experiment).writeBadRecord, pause(2 * time.Minute), deployTag(app.Skips), (*experiment).awaitRollout,
		},
	},
	{
		name: "hpa-stuck-rollout", controls: []control{plain}, autoscaled: true, limits: limits{replicas: 4},
		steps: []step{
			deployTag(app.Retries), pause(150 * time.Second), (*experiment).undoBadImage, (*experiment).awaitRollout,
			pause(45 * time.Second), // for the next scrapes to reach the HPA
		},
	},
})

// badImage returns a scenario that deploys a bad image, and undoes that later.
func badImage(name, tag string, changes ...manual.Change) *scenario {
	return &scenario{
		name: name, changes: changes, limits: limits{noWorseThanPlain: true, delay: 30 * time.Second},
		steps: []step{deployTag(tag), pause(2 * time.Minute), (*experiment).undoBadImage, (*experiment).awaitRollout},
	}
}

func withControls(sc *scenario, controls ...control) *scenario {
	sc.controls = controls
	return sc
}

func withDefaults(list []*scenario) []*scenario {
	for _, sc := range list {
		sc.replicas = cmp.Or(sc.replicas, 4)
		sc.partitions = cmp.Or(sc.partitions, 24)
		sc.startUp = cmp.Or(sc.startUp, 4*time.Second)
		if sc.controls == nil {
			sc.controls = []control{plain, franz}
		}
	}
	return list
}
