package tune

import (
	"flag"
	"hash/crc32"
	"os"
	"testing"
)

// A plain "go test" runs a sample of the costly tests. All of them run with the
// tag e2e, as in .ci/run, and all of those that -run selects.

func isLong() bool { return os.Getenv("ASSIGNKIT_LONG_TESTS") != "" }

func samples() bool { return !e2e && !isLong() && flag.Lookup("test.run").Value.String() == "" }

// Cases returns how many of n random test cases to run. That is all of them if
// ASSIGNKIT_LONG_TESTS is set, as in ".ci/run --long". Otherwise it is a quarter,
// or a sixteenth in a sample.
func Cases(n int) int {
	switch {
	case isLong():
		return n
	case samples():
		return (n + 15) / 16
	}
	return (n + 3) / 4
}

// Sample skips three of four subtests in a sample, always the same ones. Call it in
// the cases of a costly table.
func Sample(t *testing.T) {
	t.Helper()
	if crc32.ChecksumIEEE([]byte(t.Name()))%4 != 0 {
		Slow(t)
	}
}

// Slow skips a test in a sample.
func Slow(t *testing.T) {
	t.Helper()
	if samples() {
		t.Skip("runs with -tags e2e, or if -run selects it")
	}
}
