package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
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

// A control is a variation of a scenario, to compare it with.
type control string

const (
	noControl control = ""
	plain     control = "plain"  // without a revision
	franz     control = "franz"  // on franz-go
	static    control = "static" // with static members
)

const revisionVariable = "ASSIGNKIT_REVISION"

// A setup is a scenario, or one of its controls.
type setup struct {
	*scenario
	control control
}

func (s setup) String() string {
	if s.control == noControl {
		return s.name
	}
	return s.name + "/" + string(s.control)
}

// manifest returns the page's manifest with the setup's changes, and then more.
func (s setup) manifest(page *manual.Page, more ...manual.Change) ([]byte, error) {
	changes := slices.Clone(s.changes)
	switch s.control {
	case plain:
		changes = append(changes, manual.RemoveEnv(revisionVariable))
	case static:
		changes = append(changes, manual.AddEnv("ASSIGNKIT_INSTANCE_ID", "metadata.name"))
	}
	return page.Manifest(append(changes, more...)...)
}

// plan returns the setups that the arguments name, each once. A scenario's
// controls follow it, so that they run at about the same time.
func plan(args []string, allControls bool) ([]setup, error) {
	var setups []setup
	for _, arg := range args {
		named, err := resolve(arg, allControls)
		if err != nil {
			return nil, err
		}
		for _, s := range named {
			if !slices.Contains(setups, s) {
				setups = append(setups, s)
			}
		}
	}
	return setups, nil
}

func resolve(arg string, allControls bool) ([]setup, error) {
	var setups []setup
	for _, sc := range scenarios {
		if arg == "all" || arg == sc.name {
			setups = append(setups, setup{sc, noControl})
		}
		for _, c := range sc.controls {
			wanted := allControls || c == plain && (sc.limits.noWorseThanPlain || sc.limits.plainToo)
			s := setup{sc, c}
			if arg == s.String() || wanted && (arg == "all" || arg == sc.name) {
				setups = append(setups, s)
			}
		}
	}
	switch {
	case len(setups) > 0:
		return setups, nil
	case strings.HasPrefix(arg, "-"):
		return nil, fmt.Errorf("the flag %s must come before the scenarios", arg)
	default:
		return nil, fmt.Errorf("no scenario or control %q; see internal/measure/kubernetes/README.md", arg)
	}
}
