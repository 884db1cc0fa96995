package embeddedtest

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
)

// waitingTests is how many tests that mostly wait can share a small machine.
const waitingTests = 16

// Overlap raises the default of -test.parallel, which is the number of cores.
// It is for the TestMain of a package whose parallel tests mostly wait.
func Overlap() {
	// The command line is parsed later, so a value given there wins.
	_ = flag.Set("test.parallel", strconv.Itoa(max(waitingTests, runtime.GOMAXPROCS(0)))) // the flag exists in tests
}

// CollectLess makes garbage collection rarer, unless GOGC is set. It is for the
// TestMain of a package whose tests allocate much and keep little.
func CollectLess() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(400)
	}
}
