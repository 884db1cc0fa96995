package tune

import (
	"hash/crc32"
	"os"
	"testing"
)

// There are three sizes of test run. A plain "go test" is a sample. The tag e2e
// adds the costly tests, and ASSIGNKIT_LONG_TESTS the rest. The flag -run only
// selects, and never changes the size.

// IsLong reports whether this is a long run.
func IsLong() bool { return os.Getenv("ASSIGNKIT_LONG_TESTS") != "" }

// IsSample reports whether this is a plain run.
func IsSample() bool { return !e2e && !IsLong() }

// Cases returns how many of n random test cases to run: all in a long run, a
// sixteenth in a sample, and otherwise a quarter.
func Cases(n int) int {
	switch {
	case IsLong():
		return n
	case IsSample():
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
	if IsSample() {
		leaveOut(t, "it runs with -tags e2e")
	}
}

// Long skips a test except in a long run. Say in a comment which quicker test
// covers its subject.
func Long(t *testing.T) {
	t.Helper()
	if !IsLong() {
		leaveOut(t, "it runs with ASSIGNKIT_LONG_TESTS=1")
	}
}

// NoRace skips a test under the race detector, in a run of any size.
func NoRace(t *testing.T, why string) {
	t.Helper()
	if race {
		leaveOut(t, "it runs without -race, because "+why)
	}
}

// leaveOut skips a test with the only message that .ci/run accepts.
func leaveOut(t *testing.T, why string) {
	t.Helper()
	t.Skip("left out of this run:", why)
}
