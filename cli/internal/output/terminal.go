package output

import "github.com/charmbracelet/x/ansi"

// Terminal holds the settings for text output: the width in columns (0 for no
// limit) and whether to use colour.
type Terminal struct {
	Width int
	Color bool
}

// A Style determines the colour and weight of a piece of text.
type Style uint8

// The styles.
const (
	Plain   Style = iota
	Title         // a column title
	Bold          // a heading
	Good          // a gained partition or an optimal value
	Bad           // a lost partition or an invalid value
	Changed       // a value that has changed
	Faint         // less important text
)

// styles uses only the 16 standard ANSI colours, which follow the user's theme.
var styles = map[Style]ansi.Style{
	Title:   ansi.Style{}.Bold(),
	Bold:    ansi.Style{}.Bold(),
	Good:    ansi.Style{}.ForegroundColor(ansi.Green),
	Bad:     ansi.Style{}.ForegroundColor(ansi.Red),
	Changed: ansi.Style{}.ForegroundColor(ansi.Yellow),
	Faint:   ansi.Style{}.Faint(),
}

// Append appends text to dst in the given style.
func (p Terminal) Append(dst []byte, style Style, text string) []byte {
	return p.append(dst, Cell{Text: text, Style: style})
}

func (p Terminal) append(dst []byte, c Cell) []byte {
	style, ok := styles[c.Style]
	if !p.Color || !ok || c.Text == "" {
		return append(dst, c.Text...)
	}
	return append(dst, style.Styled(c.Text)...)
}
