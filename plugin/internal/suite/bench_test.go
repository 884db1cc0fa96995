package suite

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/plugin"
	"github.com/assignkit/assignkit/plugin/internal/plugintest"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// BenchmarkAssign runs the sticky assignor alternately in process and as a
// plugin. It reports the median times and the plugin's overhead. The ns/op
// figure covers both calls.
func BenchmarkAssign(b *testing.B) {
	cfg := plugin.Config{Private: b.TempDir(), CallTimeout: time.Minute}
	a, err := plugin.Unlocked(context.Background(), cfg, plugintest.Install(b, plugintest.Folder(b), "sticky"))
	if err != nil {
		b.Fatal(err)
	}
	defer a.Close()

	for _, s := range []bench.Shape{
		{Topics: 100, Partitions: 100, Members: 100, Subscriptions: bench.Equal},
		{Topics: 1000, Partitions: 1000, Members: 5000, Subscriptions: bench.Equal},
	} {
		for _, phase := range []string{"join", "fresh"} {
			b.Run(fmt.Sprintf("%s/%s", s, phase), func(b *testing.B) { benchmarkAssign(b, a, s, phase) })
		}
	}
}

func benchmarkAssign(b *testing.B, a *plugin.Assignor, s bench.Shape, phase string) {
	g, err := s.Group(b.Context(), phase, sticky.Assignor{})
	if err != nil {
		b.Fatal(err)
	}

	var inProcess, asPlugin []time.Duration
	for b.Loop() {
		inProcess = append(inProcess, timed(b, sticky.Assignor{}, g))
		asPlugin = append(asPlugin, timed(b, a, g))
	}

	slices.Sort(inProcess)
	slices.Sort(asPlugin)
	inProcessMedian := inProcess[len(inProcess)/2].Seconds() * 1e3
	pluginMedian := asPlugin[len(asPlugin)/2].Seconds() * 1e3
	b.ReportMetric(inProcessMedian, "in-process-ms")
	b.ReportMetric(pluginMedian, "plugin-ms")
	b.ReportMetric(pluginMedian-inProcessMedian, "over-ms")
	b.ReportMetric((asPlugin[0]-inProcess[0]).Seconds()*1e3, "least-over-ms")
}

func timed(b *testing.B, a strategy.Assignor, g *strategy.Group) time.Duration {
	began := time.Now()
	answer, err := a.Assign(b.Context(), g)
	took := time.Since(began)

	if err == nil && len(answer.Members) != len(g.Members) {
		err = fmt.Errorf("the assignment has %d members, want %d", len(answer.Members), len(g.Members))
	}
	if err != nil {
		b.Fatal(err)
	}
	return took
}
