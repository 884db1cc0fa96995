// Package membertable reads member tables. A table gives labels and a capacity
// to members by instance id or rack. It serves clients that cannot send these
// attributes themselves.
package membertable

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/assignkit/assignkit/internal/words"
	"github.com/assignkit/assignkit/strategy"
)

// Help describes the format, for a command's help.
const Help = `A member table (--member-table) gives labels and a capacity to members by their
instance ID or rack. It is YAML or JSON:

  members:
    - instance: gold-*
      labels: {tier: gold}
    - rack: eu-1a
      capacity: 3

Patterns may use *, ? and [a-z], and are case-sensitive. They never match a
member that has no instance ID or no rack. An entry with both patterns needs
both to match; one with neither matches every member. All matching entries
apply, in order. Each overrides the capacity and the labels that it names, also
those that the member itself sends.`

// A Table is a list of entries. A nil Table is empty.
type Table struct {
	file    string
	entries []entry
}

type entry struct {
	settings

	instance, rack pattern
	line           int
}

// settings holds what one or more entries give to a member.
type settings struct {
	labels   map[string]string
	capacity int32 // 0 if not set
}

// overlay returns s with the values that others sets. It modifies no map.
func (s settings) overlay(others settings) settings {
	s.capacity = cmp.Or(others.capacity, s.capacity)
	if len(s.labels) == 0 {
		s.labels = others.labels
	} else if len(others.labels) > 0 {
		s.labels = maps.Clone(s.labels)
		maps.Copy(s.labels, others.labels)
	}
	return s
}

func (s settings) apply(m *strategy.Member) {
	merged := settings{labels: m.Labels, capacity: m.Capacity}.overlay(s)
	if merged.labels != nil {
		m.Labels = merged.labels
	}
	m.Capacity = merged.capacity
}

func (e *entry) matches(m *strategy.Member) bool {
	return e.instance.matches(m.InstanceID) && e.rack.matches(m.Rack)
}

// Matches reports whether any entry applies to m.
func (t *Table) Matches(m strategy.Member) bool {
	return t != nil && slices.ContainsFunc(t.entries, func(e entry) bool { return e.matches(&m) })
}

// Unmatched returns a warning that lists the entries that match no member. It
// returns "" if every entry matches, or if there are no members.
func (t *Table) Unmatched(members []strategy.Member) string {
	if t == nil || len(members) == 0 {
		return ""
	}
	var unmatched []string
	for _, e := range t.entries {
		if !slices.ContainsFunc(members, func(m strategy.Member) bool { return e.matches(&m) }) {
			unmatched = append(unmatched, e.describe())
		}
	}
	const shown = 5
	if len(unmatched) == 0 {
		return ""
	}
	return t.file + ": no member matches " + strings.Join(words.First(unmatched, shown), ", ")
}

func (e *entry) describe() string {
	var parts []string
	if e.instance.text != "" {
		parts = append(parts, fmt.Sprintf("instance %.60q", e.instance.text))
	}
	if e.rack.text != "" {
		parts = append(parts, fmt.Sprintf("rack %.60q", e.rack.text))
	}
	return fmt.Sprintf("%s (line %d)", strings.Join(parts, " in "), e.line)
}

// Apply sets the labels and the capacity of m. It stores a new map in m.Labels,
// because other members may share the old map.
func (t *Table) Apply(m *strategy.Member) { t.settingsOf(m).apply(m) }

// settingsOf combines the entries that match m.
func (t *Table) settingsOf(m *strategy.Member) (found settings) {
	if t == nil {
		return found
	}
	for i := range t.entries {
		if e := &t.entries[i]; e.matches(m) {
			found = found.overlay(e.settings)
		}
	}
	return found
}

// ApplyAll calls [Table.Apply] for each member.
func (t *Table) ApplyAll(members []strategy.Member) {
	for i := range members {
		t.Apply(&members[i])
	}
}

// A pattern is a glob. The zero pattern matches everything.
type pattern struct {
	text string
	glob bool // text has wildcards; plain names are compared directly, for speed
}

func newPattern(text string) (pattern, error) {
	_, err := path.Match(text, "")
	return pattern{text: text, glob: strings.ContainsAny(text, `*?[\`)}, err
}

func (p pattern) matches(name string) bool {
	if !p.glob {
		return p.text == "" || p.text == name
	}
	// Rack names may contain slashes, which path.Match must not treat as
	// separators.
	ok, _ := path.Match(strings.ReplaceAll(p.text, "/", "\x00"), strings.ReplaceAll(name, "/", "\x00"))
	return ok && name != ""
}

// Cached returns a function like [Table.Apply] that searches the table only
// once for each instance id and rack. It suits a simulation, which describes
// every member in every step. The function is safe for concurrent use, and its
// memory grows with the names that it sees. No map of labels that it has seen or
// returned may be modified.
func (t *Table) Cached() func(*strategy.Member) {
	type name struct{ instance, rack string }
	type result struct {
		settings
		own, merged map[string]string // the last member's labels, before and after
	}
	var mu sync.Mutex
	known := map[name]*result{}

	return func(m *strategy.Member) {
		mu.Lock()
		defer mu.Unlock()

		key := name{m.InstanceID, m.Rack}
		found := known[key]
		if found == nil {
			found = &result{settings: t.settingsOf(m)}
			known[key] = found
		}

		// A member has the same map in every step. Giving it the same merged map
		// also lets the simulation see at once that its labels have not changed.
		own := m.Labels
		if own != nil && reflect.ValueOf(own).Pointer() == reflect.ValueOf(found.own).Pointer() {
			settings{capacity: found.capacity}.apply(m)
			m.Labels = found.merged
			return
		}
		found.apply(m)
		found.own = own
		found.merged = m.Labels
	}
}
