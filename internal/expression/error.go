package expression

import (
	"fmt"
	"strings"
)

// A Position locates the start of an expression in a file. Line and Column
// count from 1. If Line is 0, errors give positions within the expression.
type Position struct {
	File         string
	Line, Column int
	Indent       int    // indentation of the lines after the first, in characters
	What         string // what the expression is for, such as "weight"
}

// An Error describes a failure to compile or evaluate an expression.
type Error struct {
	Position        // where the problem is
	Problem  string // what is wrong
	Hint     string // suggested fix, or ""
	Source   string // the offending source line, or "" if the error concerns no single line
	Mark     int    // 0-based index of the offending character in Source
	Err      error  // the context's error, ErrBudget, ErrUnmeasured or nil
}

// Error returns a one-line message, followed by the source line and a caret.
func (e *Error) Error() string {
	var b strings.Builder
	if e.File != "" {
		fmt.Fprintf(&b, "%s:", e.File)
	}
	if e.Line > 0 {
		fmt.Fprintf(&b, "%d:%d:", e.Line, e.Column)
	}
	if b.Len() > 0 {
		b.WriteByte(' ')
	}
	if e.What != "" {
		fmt.Fprintf(&b, "%s: ", e.What)
	}
	b.WriteString(e.Problem)
	if e.Hint != "" {
		fmt.Fprintf(&b, "; %s", e.Hint)
	}
	if e.Source != "" {
		fmt.Fprintf(&b, "\n    %s\n    %s^", strings.ReplaceAll(e.Source, "\t", " "), strings.Repeat(" ", e.Mark))
	}
	return b.String()
}

func (e *Error) Unwrap() error { return e.Err }

// A misreadError ends an evaluation whose values would give another result than
// the expression reads.
type misreadError struct{ problem, hint string }

func (e *misreadError) Error() string { return e.problem + "; " + e.hint }

// excerpt is the number of characters shown on each side of the caret.
const excerpt = 60

// fault returns an Error at a 1-based line and 0-based column of source.
func fault(source string, at Position, line, column int, problem, hint string) *Error {
	e := &Error{Position: at, Problem: problem, Hint: hint}
	lines := strings.Split(source, "\n")
	line = min(max(line, 1), len(lines))
	text := []rune(strings.TrimSuffix(lines[line-1], "\r"))
	column = min(max(column, 0), len(text))
	if at.Line > 0 {
		e.Line = at.Line + line - 1
		e.Column = at.Indent + column + 1
		if line == 1 {
			e.Column = at.Column + column
		}
	} else {
		e.Line, e.Column = line, column+1
	}
	from, to := max(0, column-excerpt), min(len(text), column+excerpt)
	e.Source, e.Mark = string(text[from:to]), column-from
	return e
}
