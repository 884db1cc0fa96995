package consume

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync"

	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// reloads starts reloading plugins on each SIGHUP, until the returned function
// is called. If no assignor is a plugin, SIGHUP keeps its default effect.
func (s *session) reloads(assignors []strategy.Assignor) (end func()) {
	if len(reloadSignals) == 0 || !slices.ContainsFunc(assignors, isPlugin) {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, reloadSignals...)
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-signals:
				s.reload(ctx)
			}
		}
	})
	return func() {
		signal.Stop(signals)
		cancel()
		loop.Wait()
	}
}

func isPlugin(a strategy.Assignor) bool {
	_, ok := strategy.As[*plugin.Assignor](a)
	return ok
}

// reload rereads the lock files, upgrades plugins and prints the outcome.
func (s *session) reload(ctx context.Context) {
	if err := plugin.ReloadAll(ctx); err != nil {
		s.problem(fmt.Sprintf("reloading plugins: %v", err))
		return
	}
	fmt.Fprintf(s.options.io.Err, "%s: reloaded the plugins from their lock files\n", s.options.io.Name)
}
