// Package lazy compiles regular expressions on first use, so that unused
// expressions do not slow a program's startup.
package lazy

import (
	"os"
	"path/filepath"
	"regexp"
	"sync"
)

// Regexp returns a function that compiles pattern once and returns the result.
// The function is safe for concurrent use, and panics if pattern is invalid.
// Under "go test" on Unix, Regexp compiles the pattern immediately, so that
// tests detect every invalid pattern.
func Regexp(pattern string) func() *regexp.Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
	if len(os.Args) != 0 && filepath.Ext(os.Args[0]) == ".test" {
		compiled()
	}
	return compiled
}
