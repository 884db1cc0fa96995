package simulation

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/assignkit/assignkit/strategy"
)

func sorted(names []string) []string {
	slices.Sort(names)
	return names
}

// aScenario is what errors call the top level of a file.
const aScenario = "a scenario"

// rulesFields are the fields with which a rules file usually begins.
var rulesFields = []string{"name", "eligible", "weight"}

// fields decodes a mapping with known keys.
func (d *decoder) fields(n *node, what string, known map[string]func(v *node) error) error {
	names := sorted(slices.Collect(maps.Keys(known)))
	if n.kind != mapping {
		return d.at(n, "%s must be a mapping of %s, not %s", what, strings.Join(names, ", "), n)
	}
	for _, p := range n.pairs {
		decode, ok := known[p.key.text]
		if !ok {
			hint := nearest(p.key.text, names)
			if hint == "" {
				hint = "; choose from " + strings.Join(names, ", ")
			}
			if what == aScenario && slices.Contains(rulesFields, p.key.text) {
				hint += "; if this is a rules file, give it as the strategy rules:" + d.file
			}
			return d.at(p.key, "%s has no field %q%s", what, clip(p.key.text), hint)
		}
		if err := decode(p.value); err != nil {
			return err
		}
	}
	return nil
}

// name decodes a non-empty string. It accepts an unquoted number as text.
func (d *decoder) name(n *node, what string) (string, error) {
	switch {
	case n.kind != scalar:
		return "", d.at(n, "%s must be a string, not %s", what, n)
	case n.text == "":
		return "", d.at(n, "%s is empty", what)
	case len(n.text) > MaxName:
		return "", d.at(n, "%s is longer than %d bytes", what, MaxName)
	case strings.ContainsFunc(n.text, unicode.IsControl):
		return "", d.at(n, "%s %q contains control characters", what, clip(n.text))
	}
	return n.text, nil
}

// items returns a list's items. It treats any other value as a one-item list.
func items(n *node) []*node {
	if n.kind == list {
		return n.items
	}
	return []*node{n}
}

// names decodes a name or a list of names.
func (d *decoder) names(n *node, what string) ([]string, error) {
	list := items(n)
	out := make([]string, len(list))
	for i, item := range list {
		name, err := d.name(item, what)
		if err != nil {
			return nil, err
		}
		out[i] = name
	}
	return out, nil
}

// isCount reports whether a value is a bare number.
func isCount(n *node) bool {
	if n.kind != scalar || n.quoted {
		return false
	}
	_, err := strconv.ParseFloat(strings.ReplaceAll(n.text, "_", ""), 64)
	return err == nil || strings.Contains(err.Error(), "range")
}

// number decodes a whole number within bounds.
func (d *decoder) number(n *node, what string, least, most int64) (int64, error) {
	if n.kind != scalar || n.quoted {
		return 0, d.at(n, "%s must be an integer, not %s", what, n)
	}
	text := n.text
	digits := strings.TrimPrefix(text, "-")
	if digits == "" || strings.Trim(digits, "0123456789") != "" {
		return 0, d.at(n, "%s must be an integer, not %s", what, n)
	}
	if len(digits) > 1 && digits[0] == '0' {
		return 0, d.at(n, "%s must be an integer without leading zeros, not %s", what, n)
	}
	x, err := strconv.ParseInt(text, 10, 64)
	if err != nil || x < least || x > most {
		return 0, d.at(n, "%s %s is not within %d..%d", what, clip(text), least, most)
	}
	return x, nil
}

func (d *decoder) topicList(n *node) ([]strategy.Topic, error) {
	if n.kind != mapping {
		return nil, d.at(n, "topics must be a mapping of names to partition counts, such as {orders: 12}, not %s", n)
	}
	out := make([]strategy.Topic, 0, len(n.pairs))
	for _, p := range n.pairs {
		name, err := d.name(p.key, "a topic's name")
		if err != nil {
			return nil, err
		}
		t, err := d.topic(name, p.value)
		if err != nil {
			return nil, err
		}
		d.topics[name] = true
		d.subject(name, p.key)
		out = append(out, t)
	}
	return out, nil
}

// later returns a decoder that only saves a field's YAML node. The caller
// decodes that node after the fields that it depends on.
func later(kept **node) func(v *node) error {
	return func(v *node) error { *kept = v; return nil }
}
