//go:build unix

package supervisor

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/pluginerr"
	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/process"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// The earliest timeout ends a call. The fallback gets the plugin's own error
// before its deadline, and logs it once.
func TestTimeouts(t *testing.T) {
	const deadline = 2 * time.Second
	heedsContext := func(p *plugintest.FakeProcess) strategy.Assignor {
		return hooked{before: func(ctx context.Context) {
			p.Print("the cause")
			<-ctx.Done()
		}}
	}

	tests := map[string]struct {
		main  plugintest.FakeMain
		cfg   Config
		took  time.Duration
		want  error
		cause string
	}{
		"start timeout": {
			main:  plugintest.HangsAtStart,
			cfg:   Config{StartTimeout: time.Second},
			took:  time.Second,
			want:  pluginerr.ErrStart,
			cause: "it was not ready within 1s",
		},
		"call timeout": {
			main:  hangsInCall,
			cfg:   Config{CallTimeout: time.Second},
			took:  time.Second,
			want:  pluginerr.ErrUnresponsive,
			cause: "did not respond in time",
		},
		"deadline in a start": {
			main:  plugintest.HangsAtStart,
			took:  deadline - maxMargin,
			want:  pluginerr.ErrUnresponsive,
			cause: "it was not ready yet",
		},
		"deadline in a call": {
			main:  hangsInCall,
			took:  deadline - maxMargin,
			want:  pluginerr.ErrUnresponsive,
			cause: "did not respond in time",
		},
		"heeds its context": {
			main:  heedsContext,
			took:  deadline - maxMargin,
			want:  pluginerr.ErrUnresponsive,
			cause: "did not respond in time",
		},
	}

	for name, c := range tests {
		t.Run(name, func(t *testing.T) {
			tune.Bubble(t, func(t *testing.T) {
				fixture := newFixture(t)
				assignor := fixture.plugin(t, c.cfg, "fake")
				useFakes(t, assignor, c.main)
				var failure error
				chain := &strategy.FallbackAssignor{
					First:     assignor,
					Then:      []strategy.Assignor{plugintest.AllToFirst{}},
					Timeout:   deadline,
					Logger:    assignor.Supervisor.log,
					OnFailure: func(f strategy.Failure) { failure = f.Err },
				}

				began := time.Now()
				_, err := chain.Assign(t.Context(), plugintest.SmallGroup())

				if took := time.Since(began); err != nil || took != c.took {
					t.Errorf("Assign = %v after %v, want an assignment after %v", err, took, c.took)
				}
				if !errors.Is(failure, c.want) {
					t.Errorf("the failure is %v, want %v", failure, c.want)
				}
				checkWarnings(t, fault{cause: c.cause}, fixture.Log)
			})
		})
	}
}

func TestCloseKillsAfterGracePeriod(t *testing.T) {
	tune.Bubble(t, func(t *testing.T) {
		for ignoresStdin, want := range map[bool]time.Duration{false: 0, true: process.ExitGrace} {
			assignor := newFixture(t).plugin(t, Config{}, "fake")
			system := useFakes(t, assignor, plugintest.Serving(sticky.Assignor{}))
			startPlugin(t, assignor)
			system.All()[0].IgnoresStdin.Store(ignoresStdin)

			began := time.Now()
			_ = assignor.Close()

			if took := time.Since(began); took != want {
				t.Errorf("Close took %v, want %v", took, want)
			}
		}
	})
}
