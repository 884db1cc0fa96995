package main

import (
	"context"
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/app"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/cluster"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/journal"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/kubelet"
	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/testkit/jsonlines"
)

// An experiment is one run of a setup.
type experiment struct {
	setup
	*rig
	namespace string // also the name of the topic and of the group
	dir       string
	timeline  *log.Logger
	journal   *jsonlines.Reader[journal.Event]
	kubelet   *kubelet.Kubelet
	producer  *producer

	// Only the goroutine that performs the steps uses these.
	trigger      time.Time // when the scenario's first step began
	workload     workload
	mostReplicas int
	events       []journal.Event
	result       result
}

// runExperiment runs a setup. All its processes have ended when it returns.
func (r *rig) runExperiment(ctx context.Context, s setup) *result {
	t := &experiment{setup: s, rig: r, namespace: strings.ReplaceAll(s.String(), "/", "-")}
	t.dir = filepath.Join(r.logs, t.namespace)
	t.result.setup = s
	t.result.err = t.openAndRun(ctx)
	return &t.result
}

func (t *experiment) openAndRun(ctx context.Context) (err error) {
	err = os.Mkdir(t.dir, 0o755)
	if err != nil {
		return err
	}
	timeline, err := os.Create(filepath.Join(t.dir, "timeline"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, timeline.Close()) }()
	events, err := os.Create(t.journalPath())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, events.Close()) }()
	t.timeline = log.New(timeline, "", log.Ltime|log.Lmicroseconds)
	t.journal = jsonlines.NewReader[journal.Event](events)
	return t.run(ctx)
}

func (t *experiment) journalPath() string { return filepath.Join(t.dir, "journal") }

// run performs the steps beside the producer and the kubelet. The first of the
// three to return ends the others.
func (t *experiment) run(ctx context.Context) error {
	namespace := cluster.Object{"metadata": cluster.Object{"name": t.namespace}}
	err := t.cluster.Send(ctx, http.MethodPost, "/api/v1/namespaces", namespace)
	if err != nil {
		return err
	}
	t.producer, err = newProducer(ctx, t.broker, t.namespace, t.partitions)
	if err != nil {
		return err
	}
	t.kubelet = kubelet.New(kubelet.Config{
		Cluster: t.cluster, Namespace: t.namespace, Room: t.room, StartUp: t.startUp, Seed: t.seed,
		Command: t.podCommand, Logs: t.dir, Timeline: t.timeline,
	})
	if t.control != franz { // it has no metrics
		remove := t.cluster.AddSource(t.namespace, gauge{t})
		defer remove()
	}
	var background sync.WaitGroup
	defer background.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	background.Go(func() { cancel(t.producer.run(ctx)) })
	background.Go(func() { cancel(t.kubelet.Run(ctx)) })
	err = t.perform(ctx, t.allSteps()...)
	if err != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// allSteps puts the scenario's steps between the setup and the measurement.
func (t *experiment) allSteps() []step {
	// If the first manifest had replicas, one without would reset them to 1.
	steps := []step{apply(), scale(t.replicas), (*experiment).awaitRollout, (*experiment).awaitStable}
	if t.autoscaled {
		// The query looks back a minute, which must not include the start.
		steps = append(steps, pause(time.Minute), (*experiment).createAutoscaler, (*experiment).awaitAutoscaler)
	}
	steps = append(steps, (*experiment).begin)
	steps = append(steps, t.steps...)
	return append(steps, (*experiment).awaitStable, (*experiment).measure, (*experiment).readAlerts)
}

// begin starts the time that the figures cover.
func (t *experiment) begin(ctx context.Context) error {
	err := t.readWorkload(ctx)
	if err != nil {
		return err
	}
	t.timeline.Print("the measurement begins")
	t.trigger = time.Now()
	t.mostReplicas = t.workload.Spec.Replicas
	t.producer.take()
	return nil
}

func (t *experiment) measure(ctx context.Context) error {
	stored, slowest := t.producer.take()
	err := t.awaitRecords(ctx, stored)
	if err != nil {
		return err
	}
	t.timeline.Print("the measurement ends")
	t.result.Figures = journal.Measure(t.events, t.trigger, stored)
	t.result.stop = longestStop(t.kubelet.Pods())
	t.result.mostReplicas = t.mostReplicas
	t.result.slowestWrite = slowest
	return nil
}

// podCommand runs this executable as a pod's container.
func (t *experiment) podCommand(ctx context.Context, image string, args []string, address string) (*exec.Cmd, error) {
	settings := app.Settings{
		Group: t.namespace, Journal: t.journalPath(), Image: image, Franz: t.control == franz, Sidecar: t.sidecar,
	}
	if t.autoscaled {
		settings.Work = autoscaledWork
	}
	encoded, err := json.Marshal(settings)
	if err != nil {
		return nil, err
	}
	// These flags come last, so they replace the manifest's addresses.
	args = slices.Concat(args, []string{"-brokers", t.broker, "-listen", address})
	// This path stays valid if a build replaces the executable.
	cmd := local.Command(ctx, "/proc/self/exe", args...)
	cmd.Env = []string{app.Variable + "=" + string(encoded)}
	return cmd, nil
}
