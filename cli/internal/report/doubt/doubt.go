// Package doubt collects what a command could not know. Every output shows these
// doubts. They fail a run that checks something, and any run with --strict. What
// a right run can get too is no doubt, but a note.
package doubt

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/assignkit/assignkit/cli/internal/cmdutil"
	"github.com/assignkit/assignkit/cli/internal/iostreams"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/junit"
	"github.com/assignkit/assignkit/internal/words"
)

// maxShown limits the doubts in text for people. JSON and JUnit have all.
const maxShown = 20

// A List holds a run's doubts, in the order in which they arose.
type List struct {
	strict bool
	checks bool // see [List.Checking]
	texts  []string
	seen   map[string]bool
	led    int // how many of the texts a report has begun with
}

// AddFlag adds --strict to a command.
func (l *List) AddFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&l.strict, "strict", false, "exit with 3 on any doubt, even if the run checks nothing")
}

// Strict reports whether --strict is set.
func (l *List) Strict() bool { return l.strict }

// Checking says that the run gives a verdict, which any doubt fails.
func (l *List) Checking() { l.checks = true }

// Add adds doubts, unless they are empty or known. Each is one line.
func (l *List) Add(texts ...string) {
	if l.seen == nil {
		l.seen = map[string]bool{}
	}
	for _, text := range texts {
		if text != "" && !l.seen[text] {
			l.seen[text] = true
			l.texts = append(l.texts, output.Clean(text))
		}
	}
}

// All returns the doubts, or nil. It is the value of the JSON field "doubts".
func (l *List) All() []string { return slices.Clone(l.texts) }

// Shown returns the first doubts, and a line that counts the others.
func (l *List) Shown() []string { return words.First(l.All(), maxShown) }

// AppendHeadline writes the lines with which a report for people begins.
func (l *List) AppendHeadline(dst []byte, term output.Terminal) []byte {
	l.led = len(l.texts)
	for _, text := range l.Shown() {
		dst = term.Wrap(dst, output.Cell{Text: "Doubt: ", Style: output.Changed}, output.Cell{Text: text})
		dst = append(dst, '\n')
	}
	return dst
}

// Suites returns the JUnit suite "doubts", or nil. Each doubt is a failed
// case, because only a run that a doubt fails may write JUnit.
func (l *List) Suites() []junit.Suite {
	if len(l.texts) == 0 {
		return nil
	}
	var cases []junit.Case
	for _, text := range l.texts {
		cases = append(cases, junit.Case{Name: text, Outcome: junit.Failed, Message: text})
	}
	return []junit.Suite{{Name: "doubts", Cases: slices.Values(cases)}}
}

// Finish prints the doubts to standard error, after the command's output,
// unless the same reader has seen them in that output. It returns an error if
// they fail the run.
func (l *List) Finish(io *iostreams.Streams) error {
	if len(l.texts) == 0 {
		return nil
	}
	_ = io.Out.Flush() // the writer keeps its error for the last flush
	if !io.Merged || l.led < len(l.texts) {
		for _, text := range l.Shown() {
			fmt.Fprintf(io.Err, "%s: doubt: %s\n", io.Name, text)
		}
	}

	count := words.Count(len(l.texts), "doubt")
	switch {
	case l.checks:
		return cmdutil.Assertion("the check cannot pass with %s", count)
	case l.strict:
		return cmdutil.Assertion("%s, and --strict allows none", count)
	}
	return nil
}
