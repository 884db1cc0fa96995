package leader

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/assignkit/assignkit/consumer/internal/readiness"
	"github.com/assignkit/assignkit/internal/host/describe"
)

// pluginCheckInterval is how often a member looks whether a failed plugin has
// started. The plugin's own backoff decides when it tries.
const pluginCheckInterval = time.Second

// A pluginProblem is the readiness key of the assignor with this name.
type pluginProblem string

// StartPlugins starts the assignors' plugins on goroutines of the wait group,
// so that a broken one shows before the member leads. The member is not ready
// during the first attempt, nor while it would leave partitions unread as
// leader.
//
// It calls started when [Planner.AwaitsPlugins] may have changed. Call it
// before [Planner.UserData].
func (p *Planner) StartPlugins(
	ctx context.Context, group *sync.WaitGroup, problems *readiness.Problems, started func(),
) {
	for _, h := range p.hosts {
		if !h.HasPlugins() {
			continue
		}
		key := pluginProblem(h.Name())
		problems.Set(key, 0, fmt.Errorf("consumer: the plugin of assignor %s is starting", key))
		group.Go(func() { h.startPlugins(ctx, key, problems) })

		p.pluginContext = ctx
		if userData, _ := describe.HasHooks(h.Chain); userData {
			p.awaited.Add(1)
			group.Go(func() {
				_, _ = h.StartSupplier(ctx) // startPlugins reports a failure
				p.awaited.Add(-1)
				started()
			})
		}
	}
}

// AwaitsPlugins reports whether the first join must wait for a plugin's start.
func (p *Planner) AwaitsPlugins() bool { return p.awaited.Load() > 0 }

func (h *hosted) startPlugins(ctx context.Context, key pluginProblem, problems *readiness.Problems) {
	defer problems.Clear(key)
	_, err := h.StartPlugins(ctx)
	if err == nil || ctx.Err() != nil {
		return
	}

	failure := fmt.Errorf("consumer: as leader, this member would leave partitions unread: "+
		"a plugin cannot start: %w", readiness.Redact(err))
	for stalls := h.ReportStartFailure(ctx, err); stalls; {
		problems.Set(key, 0, failure)
		select {
		case <-ctx.Done():
			return
		case <-time.After(pluginCheckInterval):
		}
		stalls = h.StartFirst(ctx) != nil
	}
}
