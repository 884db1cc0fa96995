package output

// A Cell is a piece of styled text.
type Cell struct {
	Text  string
	Style Style
	Kind  Kind
	Value float64 // the unrounded number that a figure's text shows
}

// A Kind tells figures from other text. Only figures may be typeset, so that a
// member named "-" or "12345" stays as it is.
type Kind uint8

// The kinds of cells.
const (
	Verbatim Kind = iota
	Numeric       // a number, perhaps with a mark or a unit
	Bounded       // an upper bound; see [Cell.AtMost]
	Missing       // see [Unknown]
)

// Figure returns a cell that shows x as [Number] does.
func Figure[T int | int32 | int64 | float64](x T) Cell {
	return Formatted(Number(float64(x)), float64(x))
}

// Formatted returns a cell that shows value as text, such as "31 ms".
func Formatted(text string, value float64) Cell { return Cell{Text: text, Kind: Numeric, Value: value} }

// Unknown returns the placeholder for a number that is not known.
func Unknown() Cell { return Cell{Text: "-", Style: Faint, Kind: Missing} }

// Faults returns a cell with a count that is highlighted unless it is 0.
func Faults(n int) Cell {
	if n > 0 {
		return Figure(n).In(Bad)
	}
	return Figure(n)
}

// AtMost marks a figure as an upper bound.
func (c Cell) AtMost() Cell {
	c.Text = "<=" + c.Text
	c.Kind = Bounded
	return c
}

// In returns the cell in another style.
func (c Cell) In(style Style) Cell {
	c.Style = style
	return c
}
