package rules

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/assignkit/assignkit/internal/expression"
	"github.com/assignkit/assignkit/internal/format/plaintext"
	"github.com/assignkit/assignkit/internal/format/strictyaml"
)

// MaxFile is the maximum size of a rules file, in bytes.
const MaxFile = 64 << 10

// Load reads and compiles a rules file.
func Load(path string) (*Assignor, error) {
	text, err := read(path)
	if err != nil {
		return nil, err
	}
	return Parse(path, text)
}

// read reads at most MaxFile+1 bytes, enough for [Parse] to detect a larger
// file.
func read(path string) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.LimitReader(f, MaxFile+1))
}

// Parse compiles the text of a rules file. Errors give the file name and the
// line and column of each problem. Unknown fields are rejected, because
// ignoring part of the rules would change their meaning.
func Parse(file string, text []byte) (*Assignor, error) {
	p := parser{file: file, at: places{}, written: map[string]expression.Written{}}
	if len(text) > MaxFile {
		return nil, p.fail(1, 1, "the file has more than %d bytes", MaxFile)
	}
	text = plaintext.Unfence(plaintext.Decode(text))
	p.lines = strings.Split(string(text), "\n")
	p.Reader = strictyaml.Reader{Fail: p.fail, Depth: 8, Quoting: quotes}
	root, err := p.Load(text)
	if err != nil {
		return nil, err
	} else if root == nil {
		return nil, p.fail(1, 1, "is empty; a rules file needs at least a name")
	}
	fields := map[string]func(*yaml.Node) error{
		"name":    p.text(&p.config.Name),
		"wire":    p.text(&p.config.Wire),
		"balance": p.either("balance", "weight", "load", &p.config.ByLoad),
		"options": func(n *yaml.Node) error { return p.mapping(n, "options", p.optionFields()) },
	}
	for name, to := range map[string]*string{
		"eligible": &p.config.Eligible, "weight": &p.config.Weight, "capacity": &p.config.Capacity, "prefer": &p.config.Prefer, "together": &p.config.Together,
		"limit": &p.config.Limit, "allow_unread": &p.config.AllowUnread,
	} {
		fields[name] = p.expression(name, to)
	}
	if err := p.mapping(root, "the rules", fields); err != nil {
		return nil, err
	}
	if _, ok := p.at["name"]; !ok {
		return nil, p.fail(root.Line, root.Column, "the rules have no name; add name: my-rules")
	}
	return compile(p.config, p.at, p.written)
}

// A parser turns the YAML nodes of a rules file into a [Config].
type parser struct {
	strictyaml.Reader
	file    string
	lines   []string
	config  Config
	at      places
	written map[string]expression.Written // by field
}

func (p *parser) fail(line, column int, format string, args ...any) error {
	return &expression.Error{Position: expression.Position{File: p.file, Line: max(line, 1), Column: max(column, 1)}, Problem: fmt.Sprintf(format, args...)}
}

// quotes is the hint for the most common YAML mistake in expressions.
const quotes = "quote an expression, or put it in a | block, if it contains \": \" or \" #\" or begins with one of " +
	"\" ' [ { ! & * > | % @ `"

// mapping decodes each value of a YAML mapping with the function for its key.
func (p *parser) mapping(n *yaml.Node, what string, fields map[string]func(*yaml.Node) error) error {
	if n.Kind != yaml.MappingNode || p.Plain(n) != nil {
		return p.At(n, "%s must be a mapping of fields to values, such as name: my-rules", what)
	}
	return p.Each(n, func(key, value *yaml.Node) error {
		set := fields[key.Value]
		if set == nil {
			hint := strictyaml.Suggest(key.Value, slices.Sorted(maps.Keys(fields)))
			if p.optionFields()[key.Value] != nil {
				hint = "it is an option, so write options: {" + key.Value + ": ...}"
			}
			return p.At(key, "%s have no field %.40q; %s", what, key.Value, hint)
		}
		if err := p.Plain(value); err != nil {
			return err
		}
		p.at[key.Value] = expression.Position{File: p.file, Line: value.Line, Column: value.Column}
		return set(value)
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
	return func(n *yaml.Node) error {
		if n.Kind != yaml.ScalarNode {
			return p.At(n, "%s: expected an expression, not a list or a mapping; %s", field, quotes)
		}
		if strings.TrimSpace(n.Value) == "" || n.ShortTag() == "!!null" {
			return p.At(n, "%s: the expression is empty; leave the field out if there is no rule", field)
		}
		at := p.at[field]
		switch {
		case n.Style&(yaml.LiteralStyle|yaml.FoldedStyle) != 0:
			at.Line++ // the text starts on the line after | or >
			if at.Line <= len(p.lines) {
				line := p.lines[at.Line-1]
				at.Indent = len(line) - len(strings.TrimLeft(line, " "))
			}
			at.Column = at.Indent + 1
		case n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0:
			at.Column++
		default:
			err := expression.CheckComment(n.Value, n.LineComment)
			if err != nil {
				return p.At(n, "%s: %v", field, err)
			}
		}
		p.at[field] = at
		p.written[field] = expression.Written{
			DroppedNot: strictyaml.DroppedNot(n), Unfolded: strictyaml.Unfold(n, p.lines),
		}
		*to = n.Value
		return nil
	}
}

// whole reads a non-negative integer.
func (p *parser) whole(field string, to *int) func(*yaml.Node) error {
	return func(n *yaml.Node) error {
		x, err := strconv.ParseInt(n.Value, 10, 32)
		if n.Kind != yaml.ScalarNode || err != nil || x < 0 {
			return p.At(n, "%s: %.40q is not an integer from 0 to 2147483647", field, n.Value)
		}
		*to = int(x)
		if x == 0 {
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

func (p *parser) optionFields() map[string]func(*yaml.Node) error {
	share := func(field string, to *float64) func(*yaml.Node) error {
		return func(n *yaml.Node) error {
			x, err := strconv.ParseFloat(n.Value, 64)
			if n.Kind != yaml.ScalarNode || err != nil || !(x >= 0 && x <= maxOption) {
				return p.At(n, "%s: %.40q is not a number from 0 to %d; 0.05 is five percent",
					field, n.Value, maxOption)
			}
			*to = x
			if x == 0 {
				*to = -1
			}
			return nil
		}
	}
	return map[string]func(*yaml.Node) error{
		"tolerance":      share("tolerance", &p.config.Tolerance),
		"hysteresis":     share("hysteresis", &p.config.Hysteresis),
		"max_moves":      p.whole("max_moves", &p.config.MaxMoves),
		"locality":       p.either("locality", "false", "true", &p.config.Locality),
		"per_topic":      p.either("per_topic", "false", "true", &p.config.PerTopic),
		"racks":          p.either("racks", "replicas", "leader", &p.config.LeaderRacks),
		"locality_moves": p.whole("locality_moves", &p.config.LocalityMoves),
	}
}
