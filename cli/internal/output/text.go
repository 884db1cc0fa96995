package output

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"github.com/assignkit/assignkit/internal/group/workload"
	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// Clean escapes an untrusted name, whose control characters could affect the
// terminal.
func Clean(name string) string {
	odd := func(r rune) bool { return !unicode.IsPrint(r) }
	if name == "" {
		return `""`
	}
	if utf8.ValidString(name) && strings.IndexFunc(name, odd) < 0 {
		return name
	}
	quoted := strconv.Quote(name)
	return quoted[1 : len(quoted)-1]
}

// OneLine replaces each run of white space, including newlines, with one space.
func OneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Capitalise makes the first letter of text a capital.
func Capitalise(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return strings.ToUpper(text[:size]) + text[size:]
}

// CleanText is like [Clean], but preserves newlines.
func CleanText(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if line != "" {
			lines[i] = Clean(line)
		}
	}
	return strings.Join(lines, "\n")
}

// Number formats x with at most two decimals and no trailing zeros: "4", "1.5",
// "0.33".
func Number(x float64) string {
	s := strconv.FormatFloat(x, 'f', 2, 64)
	return strings.TrimSuffix(strings.TrimRight(s, "0"), ".")
}

// Numbers formats sorted partition numbers. Three or more consecutive numbers
// become a range, such as "0-5".
func Numbers(partitions []int32) string {
	var b strings.Builder
	for i := 0; i < len(partitions); {
		j := i
		for j+1 < len(partitions) && partitions[j+1] == partitions[j]+1 {
			j++
		}
		if b.Len() > 0 {
			b.WriteByte(',')
		}
		switch {
		case j-i < 2:
			j = i
			fmt.Fprintf(&b, "%d", partitions[i])
		default:
			fmt.Fprintf(&b, "%d-%d", partitions[i], partitions[j])
		}
		i = j + 1
	}
	return b.String()
}

// width is the number of columns that text takes.
func width(text string) int {
	for i := range len(text) {
		if text[i] >= 0x80 {
			return ansi.StringWidth(text)
		}
	}
	return len(text)
}

// Partitions formats a list as "orders:0-3 payments:1,5", with sign before each
// topic.
func Partitions(sign string, list []strategy.TopicPartitions) string {
	var b strings.Builder
	for i := range list {
		if i > 0 {
			b.WriteByte(' ')
		}
		b.WriteString(sign + Clean(list[i].Topic) + ":" + Numbers(list[i].Partitions))
	}
	return b.String()
}

// Utilisation formats a fraction of a member's capacity as a percentage. It
// highlights 100% and above, where the member cannot keep up.
func Utilisation(share float64) Cell {
	c := Cell{Text: fmt.Sprintf("%.0f%%", 100*share)}
	if share >= 1 {
		c.Style = Bad
	}
	return c
}

// MembersNeeded returns a sentence that compares the required number of members
// with the actual number.
func MembersNeeded(needed float64, members int) string {
	return fmt.Sprintf("the measured load needs %.1f members at %.0f%% utilisation; the group has %d",
		needed, 100*workload.TargetUtilisation, members)
}

// TooHot returns a warning, with advice, about partitions that no member can
// keep up with. A long list is replaced by a count, unless full is set.
func TooHot(partitions []strategy.TopicPartitions, full bool) string {
	text := Partitions("", partitions)
	if len(text) > 160 && !full {
		text = words.Count(strategy.Count(partitions), "partition") + " (--full lists them)"
	}
	return "TOO HOT for any member: " + text + "; " + workload.HotAdvice
}
