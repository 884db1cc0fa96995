package output

import (
	"fmt"
	"io"
)

// maxWarnings keeps a large input from flooding a terminal, or from filling a
// pipe that nobody reads.
const maxWarnings = 20

// A Warner prints the first few warnings about an input.
type Warner struct {
	Name  string // the program's name
	To    io.Writer
	count int
}

// Warn prints warnings about one place in the input.
func (w *Warner) Warn(where string, warnings []string) {
	for _, warning := range warnings {
		w.count++
		if w.count <= maxWarnings {
			fmt.Fprintf(w.To, "%s: %s: warning: %s\n", w.Name, Clean(where), Clean(warning))
		} else if w.count == maxWarnings+1 {
			fmt.Fprintf(w.To, "%s: further warnings are not shown\n", w.Name)
		}
	}
}
