// Package lazy compiles regular expressions on first use, so that a program
// starts without paying for those that it does not need.
package lazy

import (
	"os"
	"path/filepath"
	"regexp"
	"sync"
)

// Regexp returns a function that compiles pattern once and returns the result.
// The function is safe for concurrent use, and panics if pattern is invalid.
// Under "go test" on Unix it is called at once, so that every pattern is checked.
func Regexp(pattern string) func() *regexp.Regexp {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
	if len(os.Args) != 0 && filepath.Ext(os.Args[0]) == ".test" {
		compiled()
	}
	return compiled
}
