package rules

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
	"github.com/assignkit/assignkit/internal/limited"
)

// MaxFile is the maximum size of a rules file, in bytes.
const MaxFile = 64 << 10

// Load reads and compiles a rules file.
func Load(path string) (*Assignor, error) {
	text, err := limited.ReadFile(path, MaxFile)
	if err != nil {
		return nil, err
	}
	return Parse(path, text)
}

// Parse compiles the text of a rules file. Errors give the file name and the
// line and column of each problem. Unknown fields are rejected, because
// ignoring part of the rules would change their meaning.
func Parse(file string, text []byte) (*Assignor, error) {
	decoder := parser{file: file, positions: places{}, written: map[string]expression.Written{}}
	if len(text) > MaxFile {
		return nil, decoder.fail(1, 1, "the file has more than %d bytes", MaxFile)
	}

	text, err := plaintext.Decode(text)
	if err != nil {
		return nil, decoder.fail(1, 1, "the file %v", err)
	}

	// Accept rules that were pasted with their Markdown fences.
	text = plaintext.Unfence(plaintext.Clean(text))
	decoder.lines = strings.Split(string(text), "\n")
	decoder.Reader = strictyaml.Reader{Fail: decoder.fail, Depth: 8, Quoting: quotes}
	root, err := decoder.Load(text)
	if err != nil {
		return nil, err
	}
	if root == nil {
		return nil, decoder.fail(1, 1, "the file is empty; a rules file needs at least a name")
	}
	if err := decoder.CheckFormat(root, decoder.format()); err != nil {
		return nil, err
	}

	fields := map[string]func(*yaml.Node) error{
		"name":    decoder.text(&decoder.config.Name),
		"wire":    decoder.text(&decoder.config.Wire),
		"balance": decoder.either("balance", "weight", "load", &decoder.config.ByLoad),
		"options": func(n *yaml.Node) error { return decoder.mapping(n, "options", decoder.optionFields()) },
	}
	for name, to := range map[string]*string{
		"eligible":     &decoder.config.Eligible,
		"weight":       &decoder.config.Weight,
		"capacity":     &decoder.config.Capacity,
		"prefer":       &decoder.config.Prefer,
		"together":     &decoder.config.Together,
		"limit":        &decoder.config.Limit,
		"spread":       &decoder.config.Spread,
		"allow_unread": &decoder.config.AllowUnread,
	} {
		fields[name] = decoder.expression(name, to)
	}

	if err := decoder.mapping(root, "the rules", fields); err != nil {
		return nil, err
	}
	if _, ok := decoder.positions["name"]; !ok {
		return nil, decoder.fail(root.Line, root.Column, "the rules have no name; add name: my-rules")
	}
	return compile(decoder.config, decoder.positions, decoder.written)
}

// A parser turns the YAML nodes of a rules file into a [Config].
type parser struct {
	strictyaml.Reader
	file      string
	lines     []string
	config    Config
	positions places
	written   map[string]expression.Written // by field
}

// format says how to recognise a rules file.
func (p *parser) format() strictyaml.Format {
	return strictyaml.Format{
		Name: "a rules file",
		Keys: []string{
			"eligible", "weight", "capacity", "prefer", "together", "limit", "spread", "allow_unread", "balance",
		},
		Common: []string{"name", "wire", "options"},
		Nested: slices.Collect(maps.Keys(p.optionFields())),
	}
}

func (p *parser) fail(line, column int, format string, args ...any) error {
	return &expression.Error{
		File: p.file, Line: max(line, 1), Column: max(column, 1),
		Problem: fmt.Sprintf(format, args...),
	}
}

// quotes is the hint for the most common YAML mistake in expressions.
const quotes = "quote an expression, or put it in a | block, if it contains \": \" or \" #\" or begins with one of " +
	"\" ' [ { ! & * > | % @ `"

// mapping decodes each value of a YAML mapping with the function for its key.
func (p *parser) mapping(node *yaml.Node, what string, fields map[string]func(*yaml.Node) error) error {
	if node.Kind != yaml.MappingNode || p.Plain(node) != nil {
		return p.At(node, "%s must be a mapping of fields to values, such as name: my-rules", what)
	}

	return p.Each(node, func(key, value *yaml.Node) error {
		decode := fields[key.Value]
		if decode == nil {
			hint := strictyaml.Suggest(key.Value, slices.Sorted(maps.Keys(fields)))
			if p.optionFields()[key.Value] != nil {
				hint = "it is an option, so write options: {" + key.Value + ": ...}"
			}
			return p.At(key, "%s have no field %.40q; %s", what, key.Value, hint)
		}

		if err := p.Plain(value); err != nil {
			return err
		}

		// Record the position first, because an expression's decoder adjusts
		// it.
		p.positions[key.Value] = expression.Position{File: p.file, Line: value.Line, Column: value.Column}
		return decode(value)
	})
}

// text returns a decoder that stores a scalar verbatim.
func (p *parser) text(to *string) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		if n.Kind != yaml.ScalarNode {
			return p.At(n, "expected a string")
		}
		*to = n.Value
		return nil
	}
}

// expression reads an expression and records the position where it starts.
func (p *parser) expression(field string, to *string) func(*yaml.Node) error {
	return func(node *yaml.Node) error {
		if node.Kind != yaml.ScalarNode {
			return p.At(node, "%s: expected an expression, not a list or a mapping; %s", field, quotes)
		}
		if strings.TrimSpace(node.Value) == "" || node.ShortTag() == "!!null" {
			return p.At(node, "%s: the expression is empty; leave the field out if there is no rule", field)
		}

		// Errors point into the expression, so skip the YAML syntax before it.
		start := p.positions[field]
		switch {
		case node.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
			start.Line++ // the text starts on the line after | or >
			if start.Line <= len(p.lines) {
				line := p.lines[start.Line-1]
				start.Indent = len(line) - len(strings.TrimLeft(line, " "))
			}
			start.Column = start.Indent + 1
		case node.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
			start.Column++
		default:
			// Without quotes, YAML takes " #" for the start of a comment, and
			// may have cut the expression short.
			err := expression.CheckComment(node.Value, node.LineComment)
			if err != nil {
				return p.At(node, "%s: %v", field, err)
			}
		}

		p.positions[field] = start
		p.written[field] = expression.Written{
			DroppedNot: strictyaml.DroppedNot(node), Unfolded: strictyaml.Unfold(node, p.lines),
		}
		*to = node.Value
		return nil
	}
}

// integer returns a decoder for a non-negative integer. It stores 0 as -1.
func (p *parser) integer(field string, to *int) func(*yaml.Node) error {
	return func(node *yaml.Node) error {
		value, err := strconv.ParseInt(node.Value, 10, 32)
		if node.Kind != yaml.ScalarNode || err != nil || value < 0 {
			return p.At(node, "%s: %.40q is not an integer from 0 to 2147483647", field, node.Value)
		}
		*to = int(value)
		if value == 0 {
			*to = -1 // in a Config, 0 would select the default
		}
		return nil
	}
}

// either returns a decoder for a boolean that is written as one of two words.
func (p *parser) either(field, off, on string, to *bool) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		if n.Kind != yaml.ScalarNode || !strings.EqualFold(n.Value, on) && !strings.EqualFold(n.Value, off) {
			return p.At(n, "%s: %.40q is not %s or %s", field, n.Value, on, off)
		}
		*to = strings.EqualFold(n.Value, on)
		return nil
	}
}

// label returns a decoder for the name of a member label. It refuses true and
// false, which would only seem to switch the option on or off.
func (p *parser) label(field string, to *string) func(*yaml.Node) error {
	return func(node *yaml.Node) error {
		tag := node.ShortTag()
		if node.Kind != yaml.ScalarNode || node.Value == "" || tag == "!!null" || tag == "!!bool" {
			return p.At(node, "%s: expected the name of a member label, as in %[1]s: pod", field)
		}
		*to = node.Value
		return nil
	}
}

// optionFields returns the decoders for the keys under "options".
func (p *parser) optionFields() map[string]func(*yaml.Node) error {
	fraction := func(field string, to *float64) func(*yaml.Node) error {
		return func(node *yaml.Node) error {
			value, err := strconv.ParseFloat(node.Value, 64)
			// The range is negated as a whole, so that NaN fails too.
			if node.Kind != yaml.ScalarNode || err != nil || !(value >= 0 && value <= maxOption) {
				return p.At(node, "%s: %.40q is not a number from 0 to %d; 0.05 is five percent",
					field, node.Value, maxOption)
			}
			*to = value
			if value == 0 {
				*to = -1 // in a Config, 0 would select the default
			}
			return nil
		}
	}

	return map[string]func(*yaml.Node) error{
		"tolerance":      fraction("tolerance", &p.config.Tolerance),
		"hysteresis":     fraction("hysteresis", &p.config.Hysteresis),
		"max_moves":      p.integer("max_moves", &p.config.MaxMoves),
		"locality":       p.either("locality", "false", "true", &p.config.Locality),
		"per_topic":      p.either("per_topic", "false", "true", &p.config.PerTopic),
		"host":           p.label("host", &p.config.Host),
		"racks":          p.either("racks", "replicas", "leader", &p.config.LeaderRacks),
		"locality_moves": p.integer("locality_moves", &p.config.LocalityMoves),
	}
}
