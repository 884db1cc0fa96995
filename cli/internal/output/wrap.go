package output

import "strings"

// indent is the prefix of continuation lines.
const indent = "  "

// Wrap appends styled text to dst, breaking it at spaces into lines that fit
// the terminal. A word that is wider than the terminal gets a line of its own.
func (p Terminal) Wrap(dst []byte, pieces ...Cell) []byte {
	var line phrase
	column := 0
	for i, word := range splitWords(pieces) {
		size := 0
		for _, piece := range word {
			size += width(piece.Text)
		}
		switch {
		case i == 0:
		case p.Width > 0 && column > 0 && column+1+size > p.Width:
			dst = append(line.append(dst, p), '\n')
			line, column = phrase{{Text: indent}}, len(indent)
		default:
			line.space(word)
			column++
		}
		for _, piece := range word {
			line.add(piece)
		}
		column += size
	}
	return line.append(dst, p)
}

// A phrase is styled text, in which adjacent cells of the same style are
// merged.
type phrase []Cell

func (l *phrase) add(piece Cell) {
	if n := len(*l); n > 0 && (*l)[n-1].Style == piece.Style {
		(*l)[n-1].Text += piece.Text
		return
	}
	*l = append(*l, piece)
}

// space appends a space. If the text before and after the space has the same
// style, the space gets that style too.
func (l *phrase) space(next []Cell) {
	style := Plain
	if n := len(*l); n > 0 && len(next) > 0 && (*l)[n-1].Style == next[0].Style {
		style = next[0].Style
	}
	l.add(Cell{Text: " ", Style: style})
}

func (l *phrase) append(dst []byte, p Terminal) []byte {
	for _, piece := range *l {
		dst = p.append(dst, piece)
	}
	return dst
}

// splitWords splits cells at spaces. A word may span cells, such as a coloured
// name and a plain comma.
func splitWords(pieces []Cell) [][]Cell {
	words := [][]Cell{nil}
	for _, piece := range pieces {
		for i, text := range strings.Split(piece.Text, " ") {
			if i > 0 {
				words = append(words, nil)
			}
			if text != "" {
				last := len(words) - 1
				words[last] = append(words[last], Cell{Text: text, Style: piece.Style})
			}
		}
	}
	return words
}
