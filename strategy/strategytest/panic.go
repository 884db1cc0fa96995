package strategytest

import (
	"fmt"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
)

// A panicError is a panic recovered from the assignor.
type panicError struct {
	value any
	stack string
}

func (e *panicError) Error() string { return fmt.Sprintf("panics: %v\n%s", e.value, e.stack) }

// place returns the file and line of the panic.
func (e *panicError) place() string {
	_, files, _ := strings.Cut(e.stack, "\n")
	file, _, _ := strings.Cut(files, "\n")
	return file
}

// guard calls f and returns its error or its panic.
func guard(f func() error) (err error) {
	defer func() {
		if v := recover(); v != nil {
			err = &panicError{value: v, stack: trimStack(string(debug.Stack()))}
		}
	}()
	return f()
}

// addresses matches a call's arguments and its offset, which differ from run to
// run.
var addresses = regexp.MustCompile(`(?m)\([^()]*\)$| \+0x[0-9a-f]+$`)

// trimStack shortens a stack to the first calls between the panic and this
// package.
func trimStack(stack string) string {
	lines := strings.Split(strings.TrimSpace(stack), "\n")

	// Each call takes two lines: the function, and then its file.
	start := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic(") })
	if start >= 0 && start+2 < len(lines) {
		lines = lines[start+2:]
	}
	end := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "strategytest.guard(") })
	if end > 2 {
		lines = lines[:end-2] // guard's own callee is a closure of this package
	}

	text := strings.Join(lines[:min(len(lines), 10)], "\n")
	return addresses.ReplaceAllString(text, "")
}
