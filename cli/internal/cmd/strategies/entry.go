package strategies

import (
	"cmp"
	"strings"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/strategy"
)

// entry is the JSON description of one strategy.
type entry struct {
	Name       string      `json:"name"`
	Wire       string      `json:"wire,omitempty"`     // protocol name in JoinGroup; omitted if it depends on Argument
	Protocol   string      `json:"protocol,omitempty"` // rebalance protocol; omitted if it depends on Argument
	Summary    string      `json:"summary"`
	Argument   string      `json:"argument,omitempty"`
	Parameters []parameter `json:"parameters"`
}

type parameter struct {
	Name    string   `json:"name"`
	Kind    string   `json:"kind"`
	Default string   `json:"default,omitempty"`
	Values  []string `json:"values,omitempty"`
	Summary string   `json:"summary"`
}

// describe looks up a strategy. It creates an assignor to learn the protocol
// name.
func describe(name string) entry {
	d, _ := strategy.Lookup(name)
	e := entry{Name: name, Summary: d.Summary, Argument: d.Argument, Parameters: []parameter{}}
	for _, p := range d.Parameters {
		e.Parameters = append(e.Parameters, parameter{p.Name, p.Kind.String(), p.Default, p.Values, p.Summary})
	}
	if d.Argument != "" {
		return e
	}
	a, err := strategy.Parse(name)
	if err != nil {
		return e
	}
	e.Wire, e.Protocol = a.Name(), strategy.ProtocolOf(a).String()
	_ = strategy.Close(a) // the error is irrelevant, because the assignor was never used
	return e
}

// spec returns the strategy's syntax: NAME or NAME:ARGUMENT.
func (e *entry) spec() string {
	if e.Argument == "" {
		return e.Name
	}
	return e.Name + ":" + e.Argument
}

func appendAll(dst []byte, list []entry, term output.Terminal) []byte {
	g := output.Grid{Columns: []output.Column{{Title: "NAME"}, {Title: "WIRE NAME"}, {Title: "PROTOCOL"}, {Title: "SUMMARY", Fold: true}}}
	g.Legend = output.Legend{"WIRE NAME": "assignor name that members send to the coordinator"}
	for i := range list {
		e := &list[i]
		g.Row(output.Cell{Text: e.spec()}, output.Cell{Text: cmp.Or(e.Wire, "-")}, output.Cell{Text: cmp.Or(e.Protocol, "-")}, output.Cell{Text: e.Summary})
	}
	return g.Append(dst, term)
}

func appendOne(dst []byte, e *entry, term output.Terminal) []byte {
	facts := output.Grid{Columns: []output.Column{{Title: e.spec()}, {Title: e.Summary, Fold: true}}}
	facts.Row(output.Cell{Text: "wire name"}, output.Cell{Text: cmp.Or(e.Wire, "-")})
	facts.Row(output.Cell{Text: "protocol"}, output.Cell{Text: cmp.Or(e.Protocol, "-")})
	dst = append(facts.Append(dst, term), '\n')
	g := output.Grid{Columns: []output.Column{{Title: "PARAMETER"}, {Title: "VALUE"}, {Title: "DEFAULT"}, {Title: "SUMMARY", Fold: true}}}
	for _, p := range e.Parameters {
		value := cmp.Or(strings.Join(p.Values, "|"), p.Kind)
		g.Row(output.Cell{Text: p.Name}, output.Cell{Text: value}, output.Cell{Text: cmp.Or(p.Default, "-")}, output.Cell{Text: p.Summary})
	}
	return g.Append(dst, term)
}
