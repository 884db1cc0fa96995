// Package tune adjusts the time and memory that a package's tests use.
package tune

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
)

// Parallel lets at least n parallel tests run at once, for packages whose tests
// mostly wait. Call it in TestMain before the flags are parsed, so that
// -parallel on the command line still applies.
func Parallel(n int) {
	if err := flag.Set("test.parallel", strconv.Itoa(max(n, runtime.GOMAXPROCS(0)))); err != nil {
		panic(err)
	}
}

// LessGC collects garbage less often, for packages whose tests allocate much
// and keep little. Call it in TestMain. It parses the flags, and does nothing
// if benchmarks run or GOGC is set.
func LessGC() {
	flag.Parse()
	if os.Getenv("GOGC") == "" && flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(800)
	}
}
