package suite

import (
	"context"
	"log/slog"
	"reflect"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
	"github.com/assignkit/assignkit/strategy/strategytest"
)

// A plugin returns the same assignments as its assignor does in process, even
// if the plugin prints output before the handshake.
func TestPluginAssignsAsInProcess(t *testing.T) {
	for _, name := range []string{"sticky", "prints"} {
		t.Run(name, func(t *testing.T) {
			assignor, err := plugin.Unlocked(context.Background(), plugin.Config{
				StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience,
				Logger: slog.New(slog.NewTextHandler(t.Output(), nil)), Private: t.TempDir(),
			}, plugintest.Install(t, plugintest.Folder(t), name))
			if err != nil {
				t.Fatal(err)
			}

			for _, g := range supervisor.SelfTestGroups() {
				got, err := assignor.Assign(context.Background(), g)
				want, _ := sticky.Assignor{}.Assign(context.Background(), g)
				if err != nil || !reflect.DeepEqual(got, want) {
					t.Errorf("Assign(%s) = %v, %v, want %v", g.Name, got, err, want)
				}
			}

			if err := assignor.Close(); err != nil {
				t.Fatal(err)
			}
		})
	}
}

func TestContract(t *testing.T) {
	tune.Slow(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	assignor, err := plugin.Unlocked(context.Background(), plugin.Config{
		StartTimeout: plugintest.Patience, CallTimeout: plugintest.Patience, Private: t.TempDir(),
	}, plugintest.Install(t, plugintest.Folder(t), "sticky"))
	if err != nil {
		t.Fatal(err)
	}
	defer assignor.Close()

	strategytest.Options{Patience: time.Minute}.Run(t, func() strategy.Assignor { return assignor })
}
