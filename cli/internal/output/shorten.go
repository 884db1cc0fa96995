package output

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"

	"github.com/assignkit/assignkit/internal/memberid"
)

// ellipsis replaces the omitted part of a shortened name.
const ellipsis = "…"

// classicID matches the ID that a broker makes of a client ID and a UUID, also
// after a simulated restart. Its group is the client ID, without a remark in
// parentheses.
var classicID = regexp.MustCompile(`^(.+?)(?: \(.*\))?-(?i:` + memberid.UUID + `)(?:~\d+)?$`)

// Names maps each name to the form in which it is displayed. Long names are
// shortened in the middle. A name is always displayed the same way, and
// different names stay distinct.
type Names struct {
	shown  map[string]string
	within *strings.Replacer // nil if no name is shortened
}

// ShortNames chooses distinct short forms of names for the given terminal
// width. A member's ID keeps its client ID, unless that takes over 40 columns and
// half the width.
func ShortNames(names []string, columns int) *Names {
	return shortNames(names, columns, max(columns/2, 40))
}

// CompactNames is like [ShortNames], for tables that have no room for whole
// client IDs.
func CompactNames(names []string, columns int) *Names { return shortNames(names, columns, 0) }

// shortNames keeps the client IDs that are at most clientWidth wide.
func shortNames(names []string, columns, clientWidth int) *Names {
	most, step := min(max(columns/4, 16), 48), 4
	for whole := longest(names); most < whole; {
		n := &Names{shown: make(map[string]string, len(names))}
		taken := make(map[string]string, len(names))
		unique := true
		for _, name := range names {
			short := shorten(Clean(name), most, clientWidth)
			n.shown[name] = short
			if other, ok := taken[short]; ok && other != name {
				unique = false
				break
			}
			taken[short] = name
		}
		if unique {
			n.within = replacer(n.shown)
			return n
		}
		most, step = most+step, 2*step
	}
	return FullNames()
}

// Prefixed takes a map from member IDs to readable names. The result displays
// each member in the map as its readable name, followed by the first characters
// of its ID. A suffix that a simulated deploy added to the ID, such as ~2, is
// kept.
func (n *Names) Prefixed(names map[string]string) *Names {
	if len(names) == 0 {
		return n
	}
	shown := map[string]string{}
	maps.Copy(shown, n.shown)
	for id, name := range names {
		shown[id] = Clean(name + "-" + Fit(id, 7))
	}
	for id := range n.shown {
		if original, ending, ok := strings.Cut(id, "~"); ok && names[original] != "" {
			shown[id] = shown[original] + "~" + Clean(ending)
		}
	}
	return &Names{shown: shown, within: replacer(shown)}
}

// FullNames shows every name in full.
func FullNames() *Names { return &Names{} }

// Show returns the display form of name.
func (n *Names) Show(name string) string {
	if s, ok := n.shown[name]; ok {
		return s
	}
	return Clean(name)
}

// Within shortens the names that occur in text.
func (n *Names) Within(text string) string {
	if n.within != nil {
		text = n.within.Replace(text)
	}
	return Clean(text)
}

// replacer substitutes longer names first, as one name may be a prefix of
// another.
func replacer(shown map[string]string) *strings.Replacer {
	var long []string
	for name, short := range shown {
		if name != short {
			long = append(long, name)
		}
	}
	slices.SortFunc(long, func(a, b string) int { return cmp.Or(cmp.Compare(len(b), len(a)), cmp.Compare(a, b)) })
	pairs := make([]string, 0, 2*len(long))
	for _, name := range long {
		pairs = append(pairs, name, shown[name])
	}
	return strings.NewReplacer(pairs...)
}

// Fit truncates text to a width.
func Fit(text string, columns int) string { return ansi.Truncate(text, columns, ellipsis) }

// Columns returns the display width of text.
func Columns(text string) int { return width(text) }

func longest(names []string) int {
	most := 0
	for _, name := range names {
		most = max(most, width(Clean(name)))
	}
	return most
}

// shorten elides the middle of a name. It keeps more of the start, which is the
// meaningful part, and enough of the end to distinguish similar names. A
// member's ID keeps its client ID, if that is at most clientWidth wide.
func shorten(name string, most, clientWidth int) string {
	if width(name) <= most {
		return name
	}

	tail := most / 3
	head := most - tail - 1
	if match := classicID.FindStringSubmatch(name); match != nil && width(match[1]) <= clientWidth {
		head = max(head, width(match[1]))
	}
	if head+1+tail >= width(name) {
		return name
	}

	from, used := 0, 0
	for {
		r, size := utf8.DecodeRuneInString(name[from:])
		used += width(string(r))
		if used > head {
			break
		}
		from += size
	}
	to := len(name)
	for used = 0; ; {
		r, size := utf8.DecodeLastRuneInString(name[:to])
		used += width(string(r))
		if used > tail {
			break
		}
		to -= size
	}
	return name[:from] + ellipsis + name[to:]
}
