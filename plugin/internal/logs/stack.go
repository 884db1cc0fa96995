package logs

import (
	"strings"

	"github.com/assignkit/assignkit/internal/lazy"
)

// maxFrames is the number of a crashed goroutine's calls that an error quotes.
const maxFrames = 5

var (
	goroutineLine = lazy.Regexp(`^goroutine [1-9]\d* .*\]:$`)
	callLine      = lazy.Regexp(`^(\S+\(.*\)|created by .*|runtime stack:)$`)
)

// A stackFilter reduces the stacks in a Go crash report to the innermost calls
// of the first goroutine, which is the one that crashed.
type stackFilter struct {
	goroutines int  // how many have begun
	frames     int  // how many were kept
	dropping   bool // the latest call was dropped
}

// drops reports whether the next line of the report is left out.
func (f *stackFilter) drops(line string) bool {
	switch {
	case goroutineLine().MatchString(line):
		f.goroutines++
		return true
	case strings.HasPrefix(line, "\t"): // the position of the call above
		return f.dropping
	case !callLine().MatchString(line):
		f.dropping = false
		return false
	}

	f.dropping = f.goroutines != 1 || f.frames == maxFrames || strings.HasPrefix(line, "runtime.")
	if !f.dropping {
		f.frames++
	}
	return f.dropping
}
