// Package words shortens, counts and orders the text of messages and tables.
package words

import (
	"strconv"
	"strings"
)

// Clip cuts text after limit characters, and marks the cut with "...". Messages
// use it to quote input of any length.
func Clip(text string, limit int) string {
	for offset := range text {
		if limit == 0 {
			return text[:offset] + "..."
		}
		limit--
	}
	return text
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

// First returns the first items, at most limit of them. If it leaves any out,
// it adds an item such as "and 3 more".
func First(items []string, limit int) []string {
	if len(items) <= limit {
		return items
	}
	return append(items[:limit:limit], "and "+strconv.Itoa(len(items)-limit)+" more")
}

// List joins at most limit items with commas, as in "a, b and 3 more".
func List(items []string, limit int) string {
	if len(items) <= limit {
		return strings.Join(items, ", ")
	}
	return strings.Join(items[:limit], ", ") + " and " + strconv.Itoa(len(items)-limit) + " more"
}
