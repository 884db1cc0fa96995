package sticky_test

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/assignkit/assignkit/bench"
	"github.com/assignkit/assignkit/strategies/sticky"
	"github.com/assignkit/assignkit/strategy"
)

// Unlike time, memory is the same on every machine, so a test can bound it.
func TestMemoryPerPartition(t *testing.T) {
	// The solver's sync.Pool loses its memory in a collection, or if this goroutine
	// moves to another processor.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	equal := bench.Shape{Topics: 100, Partitions: 100, Members: 200, Subscriptions: bench.Equal}
	disjoint := equal
	nested := equal
	half := equal
	disjoint.Subscriptions = bench.Disjoint
	nested.Subscriptions = bench.Nested
	half.Subscriptions = bench.Half
	eager, cooperative := sticky.Assignor{}, strategy.Cooperative(sticky.Assignor{})
	for _, c := range []struct {
		shape    bench.Shape
		phase    string
		assignor strategy.Assignor
		most     uint64 // bytes per partition
	}{
		{equal, "fresh", eager, 64}, {equal, "stable", cooperative, 14}, {equal, "join-many", cooperative, 115},
		{disjoint, "join", eager, 30}, {nested, "leave-many", eager, 50},
		{half, "join", eager, 55}, {half, "arbitrary", cooperative, 112},
	} {
		g, err := c.shape.Group(t.Context(), c.phase, sticky.Assignor{})
		if err != nil {
			t.Fatal(err)
		}
		// The pool's size must not depend on which tests ran before. One call
		// finds the size, and the next allocates it.
		for range 2 {
			c.assignor.Assign(t.Context(), g)
		}
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, err = c.assignor.Assign(t.Context(), g)
		runtime.ReadMemStats(&after)
		got := (after.TotalAlloc - before.TotalAlloc) / uint64(c.shape.Topics*c.shape.Partitions)
		if err != nil || got > c.most {
			t.Errorf("%s, %s: %d bytes per partition, want at most %d; error %v", c.shape, c.phase, got, c.most, err)
		}
	}
}
