package output

import (
	"strings"

	"github.com/charmbracelet/x/ansi"
)

// Terminal holds the settings for text output: the width in columns (0 for no
// limit) and whether to use colour.
type Terminal struct {
	Width int
	Color bool
}

// A Style determines the colour and weight of a piece of text.
type Style uint8

// The styles.
const (
	Plain   Style = iota
	Title         // a column title
	Bold          // a heading
	Good          // a gained partition or an optimal value
	Bad           // a lost partition or an invalid value
	Changed       // a value that has changed
	Faint         // less important text
)

// styles uses only the 16 standard ANSI colours, which follow the user's theme.
var styles = map[Style]ansi.Style{
	Title:   ansi.Style{}.Bold(),
	Bold:    ansi.Style{}.Bold(),
	Good:    ansi.Style{}.ForegroundColor(ansi.Green),
	Bad:     ansi.Style{}.ForegroundColor(ansi.Red),
	Changed: ansi.Style{}.ForegroundColor(ansi.Yellow),
	Faint:   ansi.Style{}.Faint(),
}

// Append appends text to dst in the given style.
func (p Terminal) Append(dst []byte, style Style, text string) []byte {
	sequence, ok := styles[style]
	if !p.Color || !ok || text == "" {
		return append(dst, text...)
	}
	return append(dst, sequence.Styled(text)...)
}

// Line appends text, wrapped as by [Terminal.Wrap], and ends the line.
func (p Terminal) Line(dst []byte, style Style, text string) []byte {
	return append(p.Wrap(dst, Cell{Style: style, Text: text}), '\n')
}

// indent is the prefix of continuation lines.
const indent = "  "

// Wrap appends styled text to dst, breaking it at spaces into lines that fit
// the terminal. A word may span cells, such as a coloured name and a plain comma.
func (p Terminal) Wrap(dst []byte, pieces ...Cell) []byte {
	var text strings.Builder
	for _, piece := range pieces {
		text.WriteString(piece.Text)
	}
	lines := []span{{0, text.Len()}}
	if p.Width > 0 {
		lines = breakLines(text.String(), p.Width, p.Width-len(indent), " ")
	}

	// Each line is styled on its own, so that a pager can begin at any.
	for i, line := range lines {
		if i > 0 {
			dst = append(dst, "\n"+indent...)
		}
		start := 0
		for _, piece := range pieces {
			from, to := max(line.from-start, 0), min(line.to-start, len(piece.Text))
			if from < to {
				dst = p.Append(dst, piece.Style, piece.Text[from:to])
			}
			start += len(piece.Text)
		}
	}
	return dst
}

// fold wraps a cell's text into lines of at most limit columns, breaking at
// spaces and after commas.
func fold(text string, limit int) (lines []string) {
	for _, line := range breakLines(strings.TrimRight(text, " "), limit, limit, " ,") {
		lines = append(lines, text[line.from:line.to])
	}
	return lines
}

// A span is a range of bytes in a text.
type span struct{ from, to int }

// breakLines breaks text after any of the separators, and drops the spaces at a
// break. The first line may be first columns wide, and the others rest. A word
// that is wider gets a line of its own.
//
// ansi.Wordwrap cannot do this: it always breaks at hyphens, which would split
// the flags, URLs and member IDs that users copy.
func breakLines(text string, first, rest int, separators string) (lines []span) {
	var line span
	room := first
	for line.to < len(text) {
		word := nextWord(text, line.to, separators)
		room -= width(text[line.to:word.to])
		if room < 0 && line.from < line.to && word.from < word.to {
			lines = append(lines, line)
			line.from = word.from
			room = rest - width(text[word.from:word.to])
		}
		line.to = word.to
	}
	return append(lines, line)
}

// nextWord finds the first word at or after an offset. It includes the
// separator that ends the word, unless that is a space.
func nextWord(text string, offset int, separators string) span {
	from := len(text) - len(strings.TrimLeft(text[offset:], " "))
	size := strings.IndexAny(text[from:], separators)
	switch {
	case size < 0:
		return span{from, len(text)}
	case text[from+size] == ' ':
		return span{from, from + size}
	}
	return span{from, from + size + 1}
}
