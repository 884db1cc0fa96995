package report

import (
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
	"github.com/assignkit/assignkit/simulation"
)

// A Deploy is one strategy's moves in a whole deploy.
type Deploy struct {
	Name, Strategy string
	simulation.DeployMoves
}

// Deploys is a table of deploys. Rows of the same name must be adjacent.
type Deploys []Deploy

// Explanations of the columns.
const (
	withoutRevisions = "how often the deploy moves each partition of the replaced members, on average; 1 is best"
	withRevisions    = "the same if members set Config.Revision, which lets the leader pass an old member's " +
		"partitions straight to a new one"
)

// Append writes the table and its notes after an empty line, unless it is empty.
func (list Deploys) Append(dst []byte, term output.Terminal) []byte {
	if len(list) == 0 {
		return dst
	}
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}}
	g.Legend = output.Legend{"WITHOUT REVISIONS": withoutRevisions, "WITH REVISIONS": withRevisions}
	for _, title := range []string{"WITHOUT REVISIONS", "WITH REVISIONS"} {
		g.Columns = append(g.Columns, output.Column{Title: title, Group: "MOVES PER PARTITION", Right: true})
	}
	for i, d := range list {
		if i == 0 || d.Name != list[i-1].Name {
			g.Heading(output.Clean(d.Name))
		}
		with := output.Cell{Text: "-", Style: output.Faint}
		if w := d.WithRevisions; w != nil {
			with = output.Cell{Text: output.Number(w.PerPartition)}
		}
		if d.eager() {
			with.Text += " if cooperative"
		}
		name := output.Cell{Text: "  " + output.Clean(d.Strategy)}
		g.Row(name, output.Cell{Text: output.Number(d.PerPartition)}, with)
	}
	dst = g.Append(append(dst, '\n'), term)
	for _, note := range list.notes() {
		dst = append(term.Wrap(dst, output.Cell{Text: output.Clean(note), Style: output.Faint}), '\n')
	}
	return dst
}

// AddTo adds the table and its notes to a page, unless it is empty.
func (list Deploys) AddTo(data *page.Data) {
	if len(list) == 0 {
		return
	}
	t := page.Table{Caption: "Moves per partition in a whole deploy", Columns: []page.Column{
		{Title: "Deploy"},
		{Title: "Strategy"},
		{Title: "Without revisions"},
		{Title: "With revisions"},
	}}
	t.Notes = []string{"Without revisions: " + withoutRevisions + ".", "With revisions: " + withRevisions + "."}
	t.Notes = append(t.Notes, list.notes()...)
	for _, d := range list {
		with := page.Unknown()
		if w := d.WithRevisions; w != nil {
			with = page.Number(w.PerPartition)
		}
		if d.eager() {
			with.Text = "if cooperative: "
		}
		row := []page.Cell{page.Text(d.Name), page.Text(d.Strategy), page.Number(d.PerPartition), with}
		t.Rows = append(t.Rows, row)
	}
	data.Details = append(data.Details, t)
}

func (d Deploy) eager() bool { return d.WithRevisions != nil && d.WithRevisions.CooperativeForm }

func (list Deploys) notes() (notes []string) {
	for _, d := range list {
		note := d.Strategy + ": " + d.Problem
		if d.Problem != "" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}
