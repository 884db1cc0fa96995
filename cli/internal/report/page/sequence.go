package page

import (
	"fmt"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// A Sequence is a sequence diagram.
type Sequence struct {
	Caption string
	Lanes   []string
	Rows    []SequenceRow
	Note    string // optional text below the diagram
}

// A SequenceRow is a message between two participants of the diagram. If To
// equals From, the row is an event within one participant.
type SequenceRow struct {
	At       string
	From, To int // indexes of the sender and the receiver
	Text     string
}

// Dimensions of a diagram in SVG user units, and its row limit.
const (
	laneWidth  = 90
	lineHeight = 20
	timeWidth  = 76
	headHeight = 34
	textWidth  = 380
	maxRows    = 400
)

type sequenceView struct {
	Caption, Note string
	Width, Height int
	Bottom        int
	Lanes         []laneView
	Rows          []rowView
	Table         tableView // the same rows as a table
}

type laneView struct {
	X    int
	Name string
}

type rowView struct {
	Y        int
	At, Text string
	TextX    int
	X1, X2   int    // ends of the arrow
	Head     string // SVG path of the arrowhead
	Dot      bool   // draw a local event instead of an arrow
}

// drawSequence lays a diagram out.
func drawSequence(sequence *Sequence) sequenceView {
	rows := sequence.Rows[:min(len(sequence.Rows), maxRows)]
	diagram := sequenceView{Caption: output.Clean(sequence.Caption), Note: cleanOptional(sequence.Note)}

	laneX := func(lane int) int { return timeWidth + laneWidth/2 + lane*laneWidth }
	for i, name := range sequence.Lanes {
		diagram.Lanes = append(diagram.Lanes, laneView{X: laneX(i), Name: output.Fit(output.Clean(name), 13)})
	}
	right := timeWidth + laneWidth*len(sequence.Lanes)
	diagram.Width, diagram.Height = right+textWidth, headHeight+lineHeight*(len(rows)+1)
	diagram.Bottom = diagram.Height - lineHeight/2

	// Each message is both a row of the table and an arrow in the diagram.
	table := output.Grid{
		Caption: sequence.Caption,
		Columns: []output.Column{{Title: "TIME"}, {Title: "FROM"}, {Title: "TO"}, {Title: "WHAT"}},
	}
	for i, message := range rows {
		to := sequence.Lanes[message.To]
		if message.To == message.From {
			to = ""
		}
		from := sequence.Lanes[message.From]
		table.Row([]output.Cell{{Text: message.At}, {Text: from}, {Text: to}, {Text: message.Text}}...)

		y := headHeight + lineHeight*(i+1) - 6
		row := rowView{
			Y: y, At: message.At, Text: output.Clean(message.Text), TextX: right,
			X1: laneX(message.From), X2: laneX(message.To),
		}
		switch {
		case message.From == message.To:
			row.Dot = true
		case message.From < message.To:
			row.Head = arrow(row.X2, y, -7)
		default:
			row.Head = arrow(row.X2, y, 7)
		}
		diagram.Rows = append(diagram.Rows, row)
	}
	diagram.Table = view(&table)
	return diagram
}

// arrow returns the SVG path of an arrowhead.
func arrow(x, y, back int) string {
	return fmt.Sprintf("M%d %dl%d -4v8z", x, y, back)
}
