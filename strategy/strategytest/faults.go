package strategytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/assignkit/assignkit/internal/format/groupjson"
	"github.com/assignkit/assignkit/strategy"
)

// A problem is a violation of the current rule, without its group.
type problem struct {
	kind string // equal for problems that most likely come from one bug
	text string
	fix  string // "" for the rule's default advice
}

// problemf returns a problem whose kind is its format.
func problemf(format string, args ...any) problem {
	return problem{kind: format, text: fmt.Sprintf(format, args...)}
}

// when returns the problem with the circumstances in which it showed.
func (p problem) when(circumstances string) problem {
	p.text = circumstances + ", " + p.text
	return p
}

// fixedBy returns the problem with advice of its own.
func (p problem) fixedBy(fix string) problem {
	p.fix = fix
	return p
}

// invalidInPlugin matches the error for an assignment that the plugin protocol
// cannot carry, and captures its [strategy.Rule], if any. Only the error's text
// leaves the plugin's process.
var invalidInPlugin = regexp.MustCompile(`(?:assignment|plugin's response) is invalid: (?:([a-z]+): )?`)

// failure describes the error, panic or hang of a method.
func failure(method string, err error) problem {
	if panicked, ok := errors.AsType[*panicError](err); ok {
		return problem{kind: panicked.place(), text: method + " " + err.Error()}
	}

	// An error's text varies with the group, so it cannot tell bugs apart.
	kind := "error of " + method
	if _, recovered := errors.AsType[*strategy.PanicError](err); recovered {
		return problem{kind: kind, text: err.Error()} // it already says where the panic happened
	}
	if errors.Is(err, errHang) {
		return problem{kind: kind, text: method + " " + err.Error()}
	}
	if match := invalidInPlugin.FindStringSubmatch(err.Error()); match != nil {
		fix := cmp.Or(violationFixes[strategy.Rule(match[1])], fixResponse)
		return problem{kind: "invalid " + match[1], text: method + " returns the error: " + err.Error(), fix: fix}
	}
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("%w; %s", err, fixPatience)
	}
	return problem{kind: kind, text: method + " returns the error: " + err.Error()}
}

// violations describes an error of [strategy.Validate], with one problem for
// each rule that is broken.
func violations(err error) []problem {
	invalid, ok := errors.AsType[*strategy.InvalidError](err)
	if !ok {
		return []problem{problemf("%v", err)}
	}

	// Violations are sorted by rule.
	firsts := slices.CompactFunc(slices.Clone(invalid.Violations), func(a, b strategy.Violation) bool {
		return a.Rule == b.Rule
	})
	var problems []problem
	for _, v := range firsts {
		problems = append(problems, problem{
			kind: "invalid " + string(v.Rule),
			text: "invalid assignment: " + v.String(),
			fix:  violationFixes[v.Rule],
		})
	}
	return problems
}

// A finding is one kind of problem, as the smallest group showed it.
type finding struct {
	problem
	group testGroup // without a Group if the problem needs none
	count int       // how often the kind showed
}

// fault records a problem that needs no group.
func (c *checker) fault(p problem) { c.faultAt(testGroup{}, p) }

// faultAt records problems of a group. Of each kind, it keeps the one with the
// smallest group.
func (c *checker) faultAt(g testGroup, problems ...problem) {
	if c.timeout.Load() != nil {
		return // later faults would only repeat the timeout
	}

	for _, p := range problems {
		known := slices.IndexFunc(c.findings, func(f finding) bool { return f.kind == p.kind })
		if known < 0 {
			c.findings = append(c.findings, finding{problem: p, group: g, count: 1})
			continue
		}

		found := &c.findings[known]
		found.count++
		if g.size() < found.group.size() {
			found.problem = p
			found.group = g
		}
	}
}

// maxFaults limits the faults per rule, so that a report fits a screen.
const maxFaults = 3

// report turns the findings of a rule into faults.
func (c *checker) report(current rule) []*Fault {
	fix := c.adviceOf(current.name, current.fix)

	var faults []*Fault
	var earlier []string // the rules that have shown some of these findings
	omitted := 0
	for _, found := range c.findings {
		shownBy, shown := c.shownBy[found.kind]
		switch {
		case shown:
			earlier = append(earlier, shownBy)
		case len(faults) == maxFaults:
			omitted++
		default:
			c.shownBy[found.kind] = current.name
			faults = append(faults, found.fault(fix))
		}
	}

	if omitted > 0 {
		faults = append(faults, &Fault{Detail: fmt.Sprintf("and %d more", omitted)})
	}
	if len(faults) == 0 && len(earlier) > 0 {
		detail := fmt.Sprintf("a fault like that of the rule %q shows here too; mend that first", earlier[0])
		faults = append(faults, &Fault{Detail: detail})
	}
	return faults
}

// fault formats the finding. Its group comes last, on a line of its own.
func (f finding) fault(defaultFix string) *Fault {
	text := shorten(f.text)
	if f.group.Group != nil {
		text = fmt.Sprintf("group %q: %s", f.group.name, text)
	}

	lines := []string{text}
	if f.count > 1 {
		lines = append(lines, fmt.Sprintf("this is the smallest of %d cases", f.count))
	}
	lines = append(lines, "fix: "+cmp.Or(f.fix, defaultFix))
	if f.group.Group == nil {
		return &Fault{Detail: strings.Join(lines, "\n")}
	}

	lines = append(lines, f.group.brief())
	return &Fault{Detail: strings.Join(lines, "\n"), Group: f.group.Clone()}
}

// The limits of the text of a fault, which may quote the assignor.
const (
	maxLines     = 14
	maxLineRunes = 400
	maxJSONBytes = 1000
)

// shorten cuts a text to those limits.
func shorten(text string) string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], "...")
	}

	// Keep both ends of a line, as the cause often follows a long name.
	for i, line := range lines {
		if utf8.RuneCountInString(line) > maxLineRunes {
			runes := []rune(line)
			lines[i] = string(runes[:maxLineRunes/2]) + " ... " + string(runes[len(runes)-maxLineRunes/2:])
		}
	}
	return strings.Join(lines, "\n")
}

// brief returns a small group as JSON, and the size of a large one.
func (g testGroup) brief() string {
	text := groupjson.AppendGroup(nil, g.Group)
	if len(text) <= maxJSONBytes {
		return string(text)
	}
	return fmt.Sprintf("topics: %d, partitions: %d, members: %d; Fault.Group has the group (plugin test: --full)",
		len(g.Topics), g.partitions(), len(g.Members))
}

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
