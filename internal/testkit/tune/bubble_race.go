//go:build race

package tune

import (
	"runtime"
	"sync"
)

const race = true

var bubbles struct {
	sync.Mutex
	running    int
	processors int // GOMAXPROCS before the first bubble
}

// limitProcessors leaves one processor until the last bubble has ended.
//
// In Go 1.26, all timers of a bubble share one context of the race detector.
// The process can crash or hang if two threads receive from expired timers at
// once, so bubbles run on one processor. The detector still finds races, since
// it looks for missing synchronisation.
func limitProcessors() (restore func()) {
	bubbles.Lock()
	bubbles.running++
	if bubbles.running == 1 {
		bubbles.processors = runtime.GOMAXPROCS(1)
	}
	bubbles.Unlock()
	return func() {
		bubbles.Lock()
		defer bubbles.Unlock()
		bubbles.running--
		if bubbles.running == 0 {
			runtime.GOMAXPROCS(bubbles.processors)
		}
	}
}
