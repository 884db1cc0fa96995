package output

import "github.com/charmbracelet/x/ansi"

// Terminal holds the settings for text output: the width in columns (0 for no
// limit) and whether to use colour.
type Terminal struct {
	Width int
	Color bool
}

// A Style is the role of a text, which determines its appearance.
type Style uint8

// The styles.
const (
	Plain   Style = iota
	Title         // of a column
	Bold          // a heading
	Good          // gained, optimal
	Bad           // lost, invalid
	Changed       // differs from before
	Faint         // of less interest
)

// styles uses the sixteen colours that every terminal has and lets its user choose.
var styles = map[Style]ansi.Style{
	Title:   ansi.Style{}.Bold(),
	Bold:    ansi.Style{}.Bold(),
	Good:    ansi.Style{}.ForegroundColor(ansi.Green),
	Bad:     ansi.Style{}.ForegroundColor(ansi.Red),
	Changed: ansi.Style{}.ForegroundColor(ansi.Yellow),
	Faint:   ansi.Style{}.Faint(),
}

// Append writes one text in its style.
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
