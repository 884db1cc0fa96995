//go:build unix

package supervisor

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func TestRestartsWithoutACall(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "fake")
		system := useFakes(t, assignor, plugintest.Serving(sticky.Assignor{}))
		startPlugin(t, assignor)

		// Rare exits do not add up to a long backoff.
		steps := []struct {
			name          string
			uptime, delay time.Duration
		}{
			{name: "first exit"},
			{name: "second exit", delay: minBackoff},
			{name: "exit after the longest backoff", uptime: maxBackoff, delay: 2 * minBackoff},
			{name: "exit after a longer run", uptime: maxBackoff + 1},
		}

		for i, step := range steps {
			time.Sleep(step.uptime)
			system.All()[i].Exit("signal: killed")
			time.Sleep(step.delay)

			all := system.All()
			if len(all) != i+2 {
				t.Fatalf("%s: %d processes were started after %v, want %d", step.name, len(all), step.delay, i+2)
			}
			if early := time.Since(all[i+1].Started); early != 0 {
				t.Fatalf("%s: the restart came after %v, want %v", step.name, step.delay-early, step.delay)
			}
			if !assignor.Stats().Running {
				t.Fatalf("%s: Running = false, want true", step.name)
			}
		}
	})
}

func TestFailedStartIsRetried(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		assignor := newFixture(t).plugin(t, Config{}, "fake")
		began := time.Now()
		system := useFakes(t, assignor, func(p *plugintest.FakeProcess) strategy.Assignor {
			if time.Since(began) < time.Second {
				return plugintest.ExitsAtStart(p)
			}
			return sticky.Assignor{}
		})

		err := assignor.Start(t.Context())
		if !errors.Is(err, pluginerr.ErrStart) {
			t.Fatalf("Start = %v, want ErrStart", err)
		}
		time.Sleep(time.Minute)

		var starts []int64
		for _, p := range system.All() {
			starts = append(starts, p.Started.Sub(began).Milliseconds())
		}

		// The first retry is immediate. The delays then double from minBackoff.
		if want := []int64{0, 0, 100, 300, 700, 1500}; !slices.Equal(starts, want) {
			t.Errorf("started after %v ms, want %v", starts, want)
		}
		if stats := assignor.Stats(); !stats.Running || stats.Starts != 1 {
			t.Errorf("Running, Starts = %t, %d, want true, 1", stats.Running, stats.Starts)
		}
	})
}
