package page

import (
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
func drawSequence(s *Sequence) sequenceView {
	rows := s.Rows[:min(len(s.Rows), maxRows)]
	v := sequenceView{Caption: output.Clean(s.Caption), Note: output.Clean(s.Note)}
	if s.Note == "" {
		v.Note = ""
	}
	x := func(lane int) int { return timeWidth + laneWidth/2 + lane*laneWidth }
	for i, name := range s.Lanes {
		v.Lanes = append(v.Lanes, laneView{X: x(i), Name: output.Fit(output.Clean(name), 13)})
	}
	right := timeWidth + laneWidth*len(s.Lanes)
	v.Width, v.Height = right+textWidth, headHeight+lineHeight*(len(rows)+1)
	v.Bottom = v.Height - lineHeight/2
	t := Table{Caption: s.Caption, Columns: []Column{{Title: "Time"}, {Title: "From"}, {Title: "To"}, {Title: "What"}}}
	for i, r := range rows {
		to := s.Lanes[r.To]
		if r.To == r.From {
			to = ""
		}
		t.Rows = append(t.Rows, []Cell{Text(r.At), Text(s.Lanes[r.From]), Text(to), Text(r.Text)})
		y := headHeight + lineHeight*(i+1) - 6
		row := rowView{Y: y, At: r.At, Text: output.Clean(r.Text), TextX: right, X1: x(r.From), X2: x(r.To)}
		switch {
		case r.From == r.To:
			row.Dot = true
		case r.From < r.To:
			row.Head = arrow(row.X2, y, -7)
		default:
			row.Head = arrow(row.X2, y, 7)
		}
		v.Rows = append(v.Rows, row)
	}
	v.Table = view(&t)
	return v
}

// arrow returns the SVG path of an arrowhead.
func arrow(x, y, back int) string {
	d := append([]byte{}, 'M')
	d = number(d, float64(x))
	d = number(append(d, ' '), float64(y))
	d = number(append(d, 'l'), float64(back))
	d = append(d, " -4v8z"...)
	return string(d)
}
