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

// Append writes the table and its notes after an empty line, unless it is empty.
func (list Deploys) Append(dst []byte, term output.Terminal) []byte {
	if len(list) == 0 {
		return dst
	}
	return list.grid("MOVES PER PARTITION").Append(append(dst, '\n'), term)
}

// AddTo adds the table and its notes to a page, unless it is empty.
func (list Deploys) AddTo(data *page.Data) {
	if len(list) == 0 {
		return
	}
	g := list.grid("")
	g.Caption = "Moves per partition in a whole deploy"

	// The titles mean little without these, and the glossary is folded away.
	g.Legend = nil
	g.Notes = slices.Insert(g.Notes, 0,
		"Without revisions: "+withoutRevisions+".", "With revisions: "+withRevisions+".")
	data.Details = append(data.Details, *g)
}

// Explanations of the columns.
const (
	withoutRevisions = "how often the deploy moves each partition of the replaced members, on average; 1 is best"
	withRevisions    = "the same if members set Config.Revision, which lets the leader pass an old member's " +
		"partitions straight to a new one"
)

// grid returns the table, with group above the titles of its figures.
func (list Deploys) grid(group string) *output.Grid {
	g := &output.Grid{Columns: []output.Column{{Title: "STRATEGY"}}, Notes: list.notes()}
	g.Legend = output.Legend{"WITHOUT REVISIONS": withoutRevisions, "WITH REVISIONS": withRevisions}
	for _, title := range []string{"WITHOUT REVISIONS", "WITH REVISIONS"} {
		g.Columns = append(g.Columns, output.Column{Title: title, Group: group, Right: true})
	}

	for i, d := range list {
		if i == 0 || d.Name != list[i-1].Name {
			g.Heading(output.Clean(d.Name))
		}
		with := output.Unknown()
		if w := d.WithRevisions; w != nil {
			with = output.Figure(w.PerPartition)
		}
		if d.eager() {
			with.Text += " if cooperative"
		}
		g.Row(output.Cell{Text: "  " + output.Clean(d.Strategy)}, output.Figure(d.PerPartition), with)
	}
	return g
}

func (d Deploy) eager() bool { return d.WithRevisions != nil && d.WithRevisions.CooperativeForm }

func (list Deploys) notes() (notes []string) {
	for _, d := range list {
		note := output.Clean(d.Strategy + ": " + d.Problem)
		if d.Problem != "" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}
	return notes
}
