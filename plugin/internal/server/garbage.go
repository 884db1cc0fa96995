package server

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
)

// With a small heap, Go runs the garbage collector after every 4 MiB of
// allocation. A plugin has a small heap, so it would spend a third of its time
// collecting garbage. A fixed GOGC of 400 is as fast as collectLate, but doubles
// the peak memory for a million partitions. Lower values are slower.
const (
	garbage      = 32 << 20 // bytes of garbage allowed before a collection
	smallestHeap = 4 << 20  // Go's minimum heap size, which GOGC scales
)

// collectLate makes garbage collections less frequent, unless GOGC is set.
func collectLate() {
	if os.Getenv("GOGC") != "" {
		return
	}

	percent := latePercent(0)
	debug.SetGCPercent(percent)

	// The cleanup of an unreachable object runs after a collection. Each run
	// adjusts GOGC to the live heap, and registers itself for the next
	// collection.
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var adjust func(int)
	adjust = func(int) {
		metrics.Read(live)
		if wanted := latePercent(live[0].Value.Uint64()); wanted != percent {
			percent = wanted
			debug.SetGCPercent(percent)
		}
		runtime.AddCleanup(new([64]byte), adjust, 0)
	}
	runtime.AddCleanup(new([64]byte), adjust, 0)
}

// latePercent returns the GOGC value for a live heap size. Large heaps get Go's
// default, so large groups need no extra memory.
func latePercent(live uint64) int {
	return max(100, int(100*garbage/max(live, smallestHeap)))
}
