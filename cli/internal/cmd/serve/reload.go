package serve

import (
	"context"
	"log/slog"
	"time"

	"github.com/assignkit/assignkit/plugin"
)

const minReloadPause, maxReloadPause = time.Second, 30 * time.Second

// keepReloading reloads changed plugins until ctx ends. It polls, because the
// Java assignor sends no reload signal. Reloading during a request would take
// too long, as the plugin must be started and tested.
func keepReloading(ctx context.Context, log *slog.Logger, reload func(context.Context) error) {
	pause, logged := minReloadPause, ""
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		err := reload(ctx)
		if err == nil || ctx.Err() != nil {
			pause, logged = minReloadPause, ""
			continue
		}
		pause = min(2*pause, maxReloadPause) // each attempt may start a process
		if err.Error() != logged {
			logged = err.Error()
			log.Warn("reloading plugins failed; retrying", "error", err)
		}
	}
}

func (s *server) reload(ctx context.Context) error {
	s.forgetLeaders()
	return plugin.ReloadAll(ctx)
}
