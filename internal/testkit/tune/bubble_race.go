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
// The runtime does not need that, but the suites have passed under the race
// detector only so. It still finds races, since it looks for missing
// synchronisation.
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
