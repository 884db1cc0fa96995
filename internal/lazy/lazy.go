// Package lazy compiles regular expressions on first use, so that a program
// starts without paying for those that it does not need.
package lazy

import (
	"os"
	"regexp"
	"strings"
	"sync"
)

// Regexp returns a function that compiles pattern once and returns the result.
// The function is safe for concurrent use, and panics if pattern is invalid. A
// test binary compiles the pattern at once, so that no mistake goes unnoticed.
func Regexp(pattern string) func() *regexp.Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
	if len(os.Args) > 0 && strings.HasSuffix(strings.TrimSuffix(os.Args[0], ".exe"), ".test") {
		compiled()
	}
	return compiled
}
