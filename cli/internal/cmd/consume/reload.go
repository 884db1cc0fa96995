package consume

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"sync"

	"github.com/assignkit/assignkit/internal/host/describe"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/strategy"
)

// reloads starts reloading plugins on each SIGHUP, until the returned function
// is called. If no assignor is a plugin, SIGHUP keeps its default effect.
func (s *session) reloads(assignors []strategy.Assignor) (end func()) {
	plugins := pluginsOf(assignors)
	if len(reloadSignals) == 0 || len(plugins) == 0 {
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
				s.reload(ctx, plugins)
			}
		}
	})
	return func() {
		signal.Stop(signals)
		cancel()
		loop.Wait()
	}
}

// pluginsOf returns the plugins among the assignors and their fallbacks.
func pluginsOf(assignors []strategy.Assignor) (list []describe.Source) {
	for _, a := range assignors {
		for _, source := range describe.Assignor(a).Sources() {
			if source.Plugin != nil {
				list = append(list, source)
			}
		}
	}
	return list
}

func versionsOf(plugins []describe.Source) (versions []string) {
	for _, p := range plugins {
		version, _, _ := p.PolicyVersion() // ReloadAll returns the error
		versions = append(versions, version)
	}
	return versions
}

// reload rereads the lock files, upgrades plugins and prints the outcome.
func (s *session) reload(ctx context.Context, plugins []describe.Source) {
	before := versionsOf(plugins)
	err := plugin.ReloadAll(ctx)
	if err != nil {
		s.problem(fmt.Sprintf("reloading plugins: %v", err))
	}
	for i, version := range versionsOf(plugins) {
		name := plugins[i].Plugin.PluginName()
		if version != before[i] {
			fmt.Fprintf(s.options.io.Err, "%s: reloaded plugin %s: %s replaces %s\n",
				s.options.io.Name, name, version, before[i])
		} else if err == nil {
			fmt.Fprintf(s.options.io.Err, "%s: reloaded plugin %s: %s is unchanged\n", s.options.io.Name, name, version)
		}
	}
}
