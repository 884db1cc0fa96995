package migrate

import (
	"fmt"
	"strconv"

	"github.com/assignkit/assignkit/cli/internal/output"
)

func (o *options) print(m *migration) error {
	if o.format.Structured() {
		return output.PrintValue(o.io.Out, o.format, document(m))
	}
	p := o.io.TerminalFor(o.format)
	dst := table(m).Append(nil, p)
	for i, text := range m.remarks() {
		if i == 0 {
			dst = append(dst, '\n')
		}
		dst = p.Line(dst, output.Plain, output.Clean(text))
	}
	_, err := o.io.Out.Write(dst)
	return err
}

// table returns a table with a row for each step.
func table(m *migration) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "DEPLOY"}, {Title: "RESTARTED"}, {Title: "AWAY"}, {Title: "THEN"}, {Title: "COOPERATIVE"}, {Title: "OFFERS", Fold: true}}}
	g.Legend = legend
	for i := range m.steps {
		s := &m.steps[i]
		row := []output.Cell{
			output.Unknown(), output.Unknown(), output.Optional(s.away), output.Optional(s.then),
			{Text: fmt.Sprintf("%d of %d", s.cooperative, m.members)},
			{Text: output.Clean(joinSpecs(m.lists[s.deploy]))},
		}
		if s.deploy > 0 {
			row[0], row[1] = output.Cell{Text: strconv.Itoa(s.deploy)}, output.Cell{Text: name(s.member)}
			for k, was := range map[int]string{2: m.steps[i-1].then, 3: m.steps[i-1].then} {
				if row[k].Text != output.Clean(was) && row[k].Style == output.Plain {
					row[k].Style = output.Changed
				}
			}
		}
		if s.refused {
			row[3] = output.Cell{Text: "REFUSED", Style: output.Bad}
		}
		g.Row(row...)
	}
	return g
}

// doc is the stable JSON format, documented in docs/reference/formats.md.
type doc struct {
	Members int        `json:"members"`
	Static  bool       `json:"static"`
	Fails   bool       `json:"fails"`
	Steps   []stepDoc  `json:"steps"`
	Instead [][]string `json:"instead,omitempty"`
	Remarks []string   `json:"remarks"`
}

type stepDoc struct {
	Deploy      int      `json:"deploy"`
	Member      *string  `json:"member"`
	Offers      []string `json:"offers"` // protocol names sent in JoinGroup
	Away        *string  `json:"away"`
	Strategy    *string  `json:"strategy"`
	Cooperative int      `json:"cooperative"`
	Refused     bool     `json:"refused"`
}

func document(m *migration) doc {
	d := doc{Members: m.members, Static: m.static, Fails: m.refused() != nil, Remarks: append([]string{}, m.remarks()...)}
	for _, s := range m.steps {
		line := stepDoc{Deploy: s.deploy, Away: orNull(s.away), Strategy: orNull(s.then), Cooperative: s.cooperative, Refused: s.refused}
		if s.deploy > 0 {
			line.Member = orNull(name(s.member))
		}
		for _, n := range m.lists[s.deploy] {
			line.Offers = append(line.Offers, n.wire)
		}
		d.Steps = append(d.Steps, line)
	}
	for _, list := range m.instead() {
		d.Instead = append(d.Instead, specsOf(list))
	}
	return d
}

func orNull(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}

// legend explains the columns of the table of steps.
var legend = output.Legend{
	"AWAY":        "strategy that the group uses while the restarted member is down",
	"THEN":        "strategy that the group uses after the member has rejoined",
	"COOPERATIVE": "members that keep their partitions during a rebalance",
	"OFFERS":      "strategies that the restarted member supports, preferred first",
}
