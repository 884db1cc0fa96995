package strategytest

import (
	"fmt"
	"io"
	"slices"
)

// A note points out what may be a mistake, but breaks no rule.
type note struct {
	kind, text string
	rank       int // of several notes of one kind, the highest is kept
}

// note records a note, unless one of its kind has the same or a higher rank.
func (c *checker) note(n note) {
	known := slices.IndexFunc(c.notes, func(other note) bool { return other.kind == n.kind })
	switch {
	case known < 0:
		c.notes = append(c.notes, n)
	case n.rank > c.notes[known].rank:
		c.notes[known] = n
	}
}

// notef records a note whose kind is its format.
func (c *checker) notef(format string, args ...any) {
	c.note(note{kind: format, text: fmt.Sprintf(format, args...)})
}

// writeNotes writes one line for each note.
func (c *checker) writeNotes(w io.Writer) error {
	for _, n := range c.notes {
		if _, err := fmt.Fprintf(w, "note: %s\n", n.text); err != nil {
			return fmt.Errorf("writing the notes: %w", err)
		}
	}
	return nil
}
