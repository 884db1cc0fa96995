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
	// The solver's sync.Pool loses its memory in a collection, or if this
	// goroutine moves to another processor.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	defer debug.SetGCPercent(debug.SetGCPercent(-1))

	equal := bench.Shape{Topics: 100, Partitions: 100, Members: 200, Subscriptions: bench.Equal}
	disjoint := equal
	disjoint.Subscriptions = bench.Disjoint
	nested := equal
	nested.Subscriptions = bench.Nested
	half := equal
	half.Subscriptions = bench.Half

	eager := sticky.Assignor{}
	cooperative := strategy.Cooperative(eager)
	cases := []struct {
		shape    bench.Shape
		phase    string
		assignor strategy.Assignor
		most     uint64 // bytes per partition
	}{
		{shape: equal, phase: "fresh", assignor: eager, most: 64},
		{shape: equal, phase: "stable", assignor: cooperative, most: 14},
		{shape: equal, phase: "join-many", assignor: cooperative, most: 115},
		{shape: disjoint, phase: "join", assignor: eager, most: 30},
		{shape: nested, phase: "leave-many", assignor: eager, most: 50},
		{shape: half, phase: "join", assignor: eager, most: 55},
		{shape: half, phase: "arbitrary", assignor: cooperative, most: 112},
	}

	for _, c := range cases {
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
