package main

import (
	"cmp"
	"context"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/manual"
)

// A scenario is a workload, something that happens to it, and what must hold.
type scenario struct {
	name, about string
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
)

var scenarios = withDefaults([]*scenario{
	{name: "restart", about: "a rollout of the manifest as printed", steps: restart, limits: healthy},
	{
		name: "defaults", about: "25 % surge and unavailability, no minReadySeconds, 12 pods, 60 partitions",
		changes:  []manual.Change{manual.Remove("spec.strategy"), manual.Remove("spec.minReadySeconds")},
		replicas: 12, partitions: 60, startUp: 10 * time.Second, steps: restart, limits: healthy,
	},
	{
		name: "surge-all", about: "maxSurge 100 %",
		changes: rollingUpdate("{maxSurge: 100%, maxUnavailable: 0}"), steps: restart, limits: healthy,
	},
	{
		name: "no-surge", about: "maxSurge 0",
		changes: rollingUpdate("{maxSurge: 0, maxUnavailable: 1}"), steps: restart, limits: healthy,
	},
	{
		// No successor can start in time, so partitions must move twice.
		name: "no-room", about: "maxSurge 0, and a new pod fits only after an old one has gone",
		changes: rollingUpdate("{maxSurge: 0, maxUnavailable: 1}"), room: 4, steps: restart, limits: limits{warm: true},
	},
	{
		name: "pre-stop", about: "a preStop hook sleeps for 15 s",
		changes: []manual.Change{manual.Set(manual.Container+".lifecycle", "{preStop: {sleep: {seconds: 15}}}")},
		steps:   restart, limits: healthy,
	},
	{
		name: "undo", about: "a rollout is undone midway", limits: healthy,
		steps: []step{deployTag(nextTag), (*experiment).awaitMidway, rollout("undo"), (*experiment).awaitRollout},
	},
	{
		name: "drain", about: "two of three nodes are drained in turn, with 6 pods and a disruption budget",
		replicas: 6, limits: healthy,
		steps: []step{(*experiment).createBudget, drain(0), drain(1), (*experiment).awaitRollout},
	},
	{
		name: "scale-in", about: "from 4 pods to 3, with Kubernetes' default grace period of 30 s",
		changes: []manual.Change{manual.Remove("spec.template.spec.terminationGracePeriodSeconds")},
		steps:   []step{scale(3), (*experiment).awaitRollout}, limits: healthy,
	},
	{
		// A pod stops before its replacement starts, so partitions move twice.
		name: "statefulset", about: "a rollout of a StatefulSet with dynamic members and no revision",
		controls: []control{static, franz}, statefulSet: true,
		changes: []manual.Change{
			manual.Set("kind", "StatefulSet"), manual.Remove("spec.strategy"), manual.RemoveEnv(revisionVariable),
			manual.Set("spec.podManagementPolicy", "Parallel"), // the first pods start together
		},
		steps: restart, limits: limits{warm: true},
	},
	{
		name: "sidecar", about: "a rollout of 3 pods whose mesh sidecar exits 5 s after SIGTERM",
		replicas: 3, sidecar: 5 * time.Second, steps: restart,
		limits: limits{stop: 30 * time.Second, delay: 15 * time.Second, plainToo: true},
	},
	{
		name: "sigkill", about: "a rollout of 3 pods whose grace period of 5 s ends their hand-over",
		changes:  []manual.Change{manual.Set("spec.template.spec.terminationGracePeriodSeconds", "5")},
		replicas: 3, steps: restart, limits: limits{delay: 15 * time.Second, plainToo: true},
	},
	badImage("bad-oom", "new pods are killed while they load state", app.OutOfMemory),
	badImage("bad-fails", "new pods exit at their first record", app.Fails),
	badImage("bad-retries", "new pods retry their first record for ever", app.Retries),
	badImage("bad-retries-10s", "the same, with minReadySeconds 10", app.Retries,
		manual.Set("spec.minReadySeconds", "10")),
	withControls(badImage("bad-assign", "new pods retry OnAssign for ever", app.CannotLoad), plain),
	{
		name: "bad-pauses", about: "new pods pause at their first record, which fails",
		controls: []control{plain}, replicas: 3, limits: limits{keepsGoodPods: true},
		steps: []step{
			deployTag(app.Pauses), pause(4 * time.Minute), (*experiment).undoBadImage, (*experiment).awaitRollout,
		},
	},
	{
		name: "crash-loop", about: "one record makes every pod exit, until an image that skips it is deployed",
		controls: []control{},
		steps: []step{
			(*experiment).writeBadRecord, pause(2 * time.Minute), deployTag(app.Skips), (*experiment).awaitRollout,
		},
	},
	{
		name: "no-member", about: "the only pod stops, and none replaces it for 2 minutes",
		controls: []control{}, replicas: 1, partitions: 6,
		steps: []step{scale(0), pause(2 * time.Minute), scale(1), (*experiment).awaitRollout},
	},
	{
		name: "hpa-stuck-rollout", about: "under an HPA, a rollout halts at pods that retry for ever, and is undone",
		controls: []control{plain}, autoscaled: true, limits: limits{replicas: 4},
		steps: []step{
			deployTag(app.Retries), pause(150 * time.Second), (*experiment).undoBadImage, (*experiment).awaitRollout,
			pause(45 * time.Second), // for the next scrapes to reach the HPA
		},
	},
	{
		name: "hpa-apply", about: "under an HPA, the manifest is applied with a new image",
		controls: []control{plain}, autoscaled: true, limits: limits{loads: 1.1, warm: true, keepsReplicas: true},
		steps: []step{deployTag(nextTag), (*experiment).awaitRollout},
	},
})

// nextTag is the tag of a good new image.
const nextTag = "next"

func rollingUpdate(settings string) []manual.Change {
	return []manual.Change{manual.Set("spec.strategy.rollingUpdate", settings)}
}

// badImage returns a scenario that deploys a bad image, and undoes that later.
func badImage(name, about, tag string, changes ...manual.Change) *scenario {
	return &scenario{
		name: name, about: about, changes: changes, limits: limits{noWorseThanPlain: true, delay: 30 * time.Second},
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
