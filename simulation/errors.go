package simulation

import (
	"fmt"
	"strings"

	"github.com/assignkit/assignkit/internal/host/preview"
)

// SyntaxError reports a problem in a scenario file, with its position. It
// covers invalid YAML, unknown fields, and impossible events such as the
// departure of an unknown member.
type SyntaxError struct {
	File         string
	Line, Column int    // 1-based; Line is 0 if the error concerns the whole file
	Problem      string // a one-line description of the error
	Excerpt      string // the offending line from the file, or ""
}

// Error returns one line in the form "file:line:column: problem".
func (e *SyntaxError) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("%s: %s", e.File, e.Problem)
	}
	return fmt.Sprintf("%s:%d:%d: %s", e.File, e.Line, e.Column, e.Problem)
}

// EventError reports an event that cannot be applied to the group.
type EventError struct {
	Event   int    // the event's number, from 1; 0 is the initial state
	Text    string // the event's description
	Problem string

	subject string // the offending pattern, member or topic, used to find the position in the file
}

func (e *EventError) Error() string {
	if e.Event == 0 {
		return fmt.Sprintf("start: %s", e.Problem)
	}
	return fmt.Sprintf("event %d (%s): %s", e.Event, e.Text, e.Problem)
}

// RunError reports the step at which a strategy failed. It unwraps to the
// assignor's own error, a [*strategy.PanicError], a [*strategy.InvalidError] or
// an [*UnsettledError].
type RunError struct {
	Strategy string
	Step     int    // step 0 is the initial assignment
	Event    string // the step's event; see [Step]
	Err      error
}

func (e *RunError) Error() string {
	return fmt.Sprintf("%s: %s: %v", e.Strategy, stepName(e.Step, e.Event), e.Err)
}

func stepName(number int, event string) string { return fmt.Sprintf("step %d (%s)", number, event) }

func (e *RunError) Unwrap() error { return e.Err }

// UnsettledError names the partitions that a cooperative assignor still withheld
// when the simulation gave up.
type UnsettledError struct {
	Partitions []string // the first few partitions, sorted, each as "topic-number"
	More       int      // the number of partitions that are not listed
	Rounds     int      // the number of rounds that ran
}

func (e *UnsettledError) Error() string {
	prefix := fmt.Sprintf("not settled after %d rounds", max(e.Rounds, preview.MaxRounds))
	if len(e.Partitions) == 0 {
		return prefix + ": each round revokes partitions"
	}

	more := ""
	if e.More > 0 {
		more = fmt.Sprintf(" and %d more", e.More)
	}
	return fmt.Sprintf("%s: %s%s still withheld", prefix, strings.Join(e.Partitions, ", "), more)
}
