package kubelet

import (
	"context"
	"math/rand/v2"
	"net/http"

	"github.com/assignkit/assignkit/internal/testkit/poll"
)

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
