package kubelet

import (
	"context"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/assignkit/assignkit/internal/measure/kubernetes/internal/local"
	"github.com/assignkit/assignkit/internal/testkit/poll"
)

// runContainer runs the container's process once, and waits for its exit.
func (p *pod) runContainer(ctx context.Context) error {
	address, err := local.FreeAddress()
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	cmd, err := p.startProcess(running, address)
	if err != nil {
		return err
	}
	p.log("started as process %d", cmd.Process.Pid)
	p.update(func(state *Pod) { state.Address = address })
	exited := make(chan struct{})
	go func() {
		_ = cmd.Wait() // the timeline gets the exit status
		close(exited)
	}()
	err = p.supervise(running, cmd.Process, address, exited)
	stop()
	<-exited
	p.update(func(state *Pod) { state.Address = "" })
	p.log("ended: %s", cmd.ProcessState)
	if err != nil || p.isDeleted() {
		return err
	}
	return p.reportReady(ctx, false)
}

func (p *pod) startProcess(ctx context.Context, address string) (*exec.Cmd, error) {
	config := &p.kubelet.config
	env, err := p.object.environment()
	if err != nil {
		return nil, err
	}
	cmd, err := config.Command(ctx, p.container.Image, p.container.Args, address)
	if err != nil {
		return nil, err
	}
	path := filepath.Join(config.Logs, p.object.Metadata.Name+".log")
	output, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return nil, err
	}
	defer func() { _ = output.Close() }() // the child has its own copy
	cmd.Env = append(cmd.Env, env...)
	cmd.Stdout = output
	cmd.Stderr = output
	return cmd, cmd.Start()
}

// supervise probes a process until it exits. If the pod is deleted or fails its
// liveness probe, it sends SIGTERM, and SIGKILL after the grace period.
func (p *pod) supervise(ctx context.Context, process *os.Process, address string, exited <-chan struct{}) error {
	readiness := p.container.ReadinessProbe.watch(ctx, address, false)
	liveness := p.container.LivenessProbe.watch(ctx, address, true)

	// Termination begins only once, so it disables both of its triggers.
	deleted := p.deleted
	var kill <-chan time.Time
	terminate := func(grace time.Duration) {
		deleted = nil
		liveness = nil
		p.log("gets SIGTERM")
		_ = process.Signal(syscall.SIGTERM) // it may just have exited
		kill = time.After(grace)
	}

	err := p.reportReady(ctx, false)
	for err == nil {
		select {
		case ready := <-readiness:
			p.log("ready: %t", ready)
			err = p.reportReady(ctx, ready)
		case <-liveness: // it starts as passing, so its first change is a failure
			p.log("failed its liveness probe")
			terminate(p.object.gracePeriod())
		case <-deleted:
			terminate(p.grace)
		case <-kill:
			p.log("gets SIGKILL")
			_ = process.Kill()
		case <-exited:
			return nil
		}
	}
	return err
}

// A probe is an HTTP probe of a container.
type probe struct {
	HTTPGet                                            struct{ Path string }
	InitialDelaySeconds, PeriodSeconds, TimeoutSeconds seconds
	SuccessThreshold, FailureThreshold                 int
}

// watch probes until ctx ends, and sends each change of the result. A nil probe
// always passes.
func (p *probe) watch(ctx context.Context, address string, initial bool) <-chan bool {
	changes := make(chan bool, 1)
	if p == nil {
		if !initial {
			changes <- true
		}
		return changes
	}
	go func() {
		result := probeResult{passing: initial}
		period := p.PeriodSeconds.duration()
		// A kubelet's probes are not aligned with the start of the process.
		err := poll.Sleep(ctx, p.InitialDelaySeconds.duration()+rand.N(period))
		for err == nil {
			changed := result.add(p, p.try(ctx, address))
			if changed {
				select {
				case changes <- result.passing:
				case <-ctx.Done():
				}
			}
			err = poll.Sleep(ctx, period)
		}
	}()
	return changes
}

func (p *probe) try(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, p.TimeoutSeconds.duration())
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+p.HTTPGet.Path, nil)
	if err != nil {
		return false
	}
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	_ = response.Body.Close()
	return response.StatusCode < http.StatusBadRequest
}

// A probeResult changes only after enough attempts in a row contradict it.
type probeResult struct {
	passing  bool
	contrary int
}

// add counts an attempt, and reports whether the result has changed.
func (r *probeResult) add(p *probe, passed bool) bool {
	if passed == r.passing {
		r.contrary = 0
		return false
	}
	threshold := p.FailureThreshold
	if passed {
		threshold = p.SuccessThreshold
	}
	r.contrary++
	if r.contrary < threshold {
		return false
	}
	*r = probeResult{passing: passed}
	return true
}
