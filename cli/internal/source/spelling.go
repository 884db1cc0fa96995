package source

// This file writes a flag as its user probably meant it, for pasting into a
// shell.

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxSpelledOut is the longest series that a suggestion lists. The shell
// expands a longer one.
const maxSpelledOut = 8

// respell returns the flag without its shorthands and full-width characters. It
// returns "" if the value has none, or if the result would not work.
func (f nameFlag) respell(value string) string {
	narrowed := value
	if fullWidthMistake.MatchString(value) {
		narrowed = narrow(value)
	}

	list, hasShorthand := f.meantItems(narrowed)
	if !hasShorthand && narrowed == value || !f.accepts(list) {
		return ""
	}

	// The shell repeats a word with braces, and so the flag.
	hasSeries := slices.ContainsFunc(list, func(s series) bool { return s.first != "" })
	if f.name == "set" || f.name == "topics" && hasSeries {
		words := make([]string, len(list))
		for i, s := range list {
			words[i] = "--" + f.name + "=" + s.braces()
		}
		return strings.Join(words, " ")
	}

	// Any other flag must stay one: --members cannot be repeated, and each
	// event is a rebalance of its own.
	spelling := "--" + f.name + " " + listWord(list)
	first, _, _ := strings.Cut(narrowed, ",")
	if factors := product.FindStringSubmatch(first); factors != nil && f.name == "members" && hasShorthand {
		spelling += " --pods " + factors[1] // 3x4 is three pods of four
	}
	return spelling
}

// meantItems returns a value's items, with each shorthand read as it was meant.
func (f nameFlag) meantItems(value string) (list []series, hasShorthand bool) {
	// A count cannot stand beside other members.
	mayCount := f.kind == memberKind && !f.selects && len(f.names(value)) == 1

	for _, item := range f.items(value) {
		name, rest := f.cutName(item.text)
		s, isSeries := parseSeries(name, f.selects)
		factors := product.FindStringSubmatch(name)

		switch {
		case item.quoted:
			s = series{prefix: `"` + strings.ReplaceAll(item.text, `"`, `""`) + `"`}
		case factors != nil && mayCount:
			s = series{prefix: strconv.Itoa(atoi(factors[1])*atoi(factors[2])) + rest}
			hasShorthand = true
		case isSeries:
			s.suffix += rest
			hasShorthand = true
		default:
			s = series{prefix: item.text}
		}
		list = append(list, s)
	}
	return list, hasShorthand
}

// items splits a value, so that each item has at most one name.
func (f nameFlag) items(value string) []listItem {
	if f.name == "set" {
		return setItems(value)
	}

	items, _ := splitList(value) // an invalid list has no items, and so no spelling

	// In "a,b=3", the count is meant for both topics.
	for i := len(items) - 2; i >= 0 && f.kind == topicKind; i-- {
		if !strings.Contains(items[i].text, "=") {
			_, count := f.cutName(items[i+1].text)
			items[i].text += count
		}
	}
	return items
}

// setItems returns a value of --set for each member of "a,b:KEY=VALUE".
func setItems(value string) (items []listItem) {
	head, _, _ := strings.Cut(value, "=")
	colon := max(0, strings.LastIndexByte(head, ':'))
	for name := range strings.SplitSeq(value[:colon], ",") {
		items = append(items, listItem{text: strings.TrimSpace(name) + value[colon:]})
	}
	return items
}

// accepts reports whether the flag takes a list, with no shorthand left in it.
func (f nameFlag) accepts(list []series) bool {
	var items []string
	for _, s := range list {
		items = append(items, s.items()...)
	}

	values := []string{strings.Join(items, ",")}
	if f.name == "set" {
		values = items
	}

	return !slices.ContainsFunc(values, func(value string) bool {
		_, hasShorthand := f.meantItems(value)
		return hasShorthand || f.check(value) != nil
	})
}

// listWord returns one shell word that expands to a comma-separated list.
func listWord(list []series) string {
	word, pending := "", ""
	for i, s := range list {
		if i > 0 {
			pending += ","
		}

		items := s.items()
		if len(items) <= maxSpelledOut {
			pending += strings.Join(items, ",")
			continue
		}

		word += shellQuote(pending) + `"$(printf '%s\n' ` + s.braces() + ` | paste -sd, -)"`
		pending = ""
	}
	return word + shellQuote(pending)
}

var plainWord = regexp.MustCompile(`^[\w./:=,@%+-]*$`)

// shellQuote quotes a part of a shell word, if it needs that.
func shellQuote(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
