package suite

import (
	"context"
	"fmt"
	"log/slog"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"testing"
	"time"

	"github.com/assignkit/assignkit/internal/testkit/tune"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/plugin/internal/supervisor"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

func init() { plays["collected"] = func() { plugin.Serve(collected{}) } }

// collected is an assignor that reports its GC settings in Assignment.Stopped.
// It reads them first with a small heap and then with a large heap.
type collected struct{ sticky.Assignor }

func (c collected) Assign(ctx context.Context, g *strategy.Group) (strategy.Assignment, error) {
	a, err := c.Assignor.Assign(ctx, g)
	before := collectedAt()

	much := make([]byte, 64<<20)
	for range 100 { // the setting is updated asynchronously
		runtime.GC()
		if collectedAt() != before {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}

	a.Stopped = fmt.Sprintf("%d, %d of %d, %d MiB", before, collectedAt(), len(much), debug.SetMemoryLimit(-1)>>20)
	runtime.KeepAlive(much)
	return a, err
}

// collectedAt reads GOGC. Setting and restoring it could undo an update.
func collectedAt() uint64 {
	percent := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(percent)
	return percent[0].Value.Uint64()
}

// A plugin runs the garbage collector rarely while its heap is small, and at
// Go's default rate once its heap is large.
func TestPluginCollectsRarelyWhileHeapIsSmall(t *testing.T) {
	tune.Slow(t)
	if plugintest.RanInSubprocess(t) {
		return
	}

	tests := []struct {
		name        string
		memory      int64
		environment map[string]string
		says        string
	}{
		{name: "default", says: "800, 100 of 67108864, 1536 MiB"},
		{name: "no limit", memory: -1, says: "800, 100 of 67108864, 8796093022207 MiB"},
		{
			name:        "set",
			environment: map[string]string{"GOGC": "70", "GOMEMLIMIT": "1GiB"},
			says:        "70, 70 of 67108864, 1024 MiB",
		},
	}

	for _, c := range tests {
		t.Run(c.name, func(t *testing.T) {
			var names []string
			for name, value := range c.environment {
				t.Setenv(name, value)
				names = append(names, name)
			}
			cfg := plugin.Config{
				Private:      t.TempDir(),
				CallTimeout:  time.Minute,
				StartTimeout: time.Minute,
				Memory:       c.memory,
				Logger:       slog.New(slog.DiscardHandler),
			}
			path := plugintest.Install(t, plugintest.Folder(t), "collected")
			assignor, err := plugin.Unlocked(t.Context(), cfg, path, names...)
			if err != nil {
				t.Fatal(err)
			}
			defer assignor.Close()

			got, err := assignor.Assign(t.Context(), supervisor.SelfTestGroups()[0])

			if err != nil || got.Stopped != c.says {
				t.Errorf("the plugin's GC settings = %q, %v, want %q", got.Stopped, err, c.says)
			}
		})
	}
}
