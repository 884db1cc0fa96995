package serve

import (
	"context"
	"log/slog"
	"time"
)

const minReloadPause, maxReloadPause = time.Second, 30 * time.Second

// keepReloading upgrades plugins until ctx ends. It polls, because the jar sends
// no signal and a request has no time for a plugin's start and self-test.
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
