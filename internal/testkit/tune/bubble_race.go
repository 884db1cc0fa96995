//go:build race

package tune

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
)

var bubbles struct {
	sync.Mutex
	running    int
	processors int // GOMAXPROCS before the first bubble
}

// Bubble is [synctest.Test], made safe for the race detector.
//
// In Go 1.26, all timers of a bubble share one context of the race detector.
// The process can crash or hang if two threads receive from expired timers at
// once, so bubbles run on one processor. The detector still finds races, since
// it looks for missing synchronisation.
func Bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	bubbles.Lock()
	bubbles.running++
	if bubbles.running == 1 {
		bubbles.processors = runtime.GOMAXPROCS(1)
	}
	bubbles.Unlock()
	defer func() {
		bubbles.Lock()
		defer bubbles.Unlock()
		bubbles.running--
		if bubbles.running == 0 {
			runtime.GOMAXPROCS(bubbles.processors)
		}
	}()
	synctest.Test(t, test)
}
