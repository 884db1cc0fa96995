// Package words shortens, counts and orders the text of messages and tables.
package words

import (
	"strconv"
	"unicode/utf8"
)

// Clip cuts text to at most limit bytes, never inside a character, and marks
// the cut with "...". Messages use it to quote input of any length.
func Clip(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	for limit > 0 && !utf8.RuneStart(text[limit]) {
		limit--
	}
	return text[:limit] + "..."
}

// Count formats a number with a noun, as in "1 member" and "3 members".
func Count(n int, noun string) string { return strconv.Itoa(n) + " " + Plural(n, noun) }

// Plural returns the form of a regular noun that follows the number n.
func Plural(n int, noun string) string {
	if n == 1 {
		return noun
	}
	return noun + "s"
}
