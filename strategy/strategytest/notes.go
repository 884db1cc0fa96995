package strategytest

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// A note points out what may be a mistake, but breaks no rule.
type note struct {
	kind, text string
	rank       int    // of several notes of one kind, the highest is kept
	with       traits // of the history that has shown it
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

// noteOn records a note on a history with the given traits.
func (c *checker) noteOn(kind string, with traits, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if with != 0 {
		text = fmt.Sprintf("with %v, %s", with, text)
	}
	c.notes = append(c.notes, note{kind: kind, text: text, with: with})
}

// hasNote reports whether a history with these traits, or fewer, has got a note
// of the kind. Another would most likely have the same cause.
func (c *checker) hasNote(kind string, with traits) bool {
	return slices.ContainsFunc(c.notes, func(n note) bool { return n.kind == kind && with.covers(n.with) })
}

// topicSizes lists the first topics with their partition counts.
func (g testGroup) topicSizes() string {
	var sizes []string
	for _, topic := range g.Topics {
		sizes = append(sizes, fmt.Sprintf("%s=%d", topic.Name, topic.Partitions))
	}
	return joinFirst(sizes, ",")
}

// joinFirst joins as many items as a note has room for.
func joinFirst(items []string, separator string) string {
	const most = 8
	if len(items) > most {
		items = append(items[:most:most], "...")
	}
	return strings.Join(items, separator)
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
