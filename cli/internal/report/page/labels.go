package page

import (
	"regexp"
	"slices"

	"github.com/assignkit/assignkit/cli/internal/output"
)

// A label names a heatmap row. If it does not fit, the style sheet truncates
// Head and keeps Tail, because member IDs and partition names differ at the
// end.
type label struct {
	Text       string // the full name
	Head, Tail string
	Swatch     string // CSS class of the member's colour; "" for no swatch
}

func newLabel(full, short string) label {
	const tail = 8 // enough characters to keep an ending such as "3-f6de~2"
	runes := []rune(short)
	at := max(0, len(runes)-tail)
	return label{Text: full, Head: string(runes[:at]), Tail: string(runes[at:])}
}

// uuid matches the UUID that a broker appends to a client ID.
var uuid = regexp.MustCompile(`(-[0-9a-f]{4})[0-9a-f]{4}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`)

// memberLabels returns a short, distinct label for each member id.
func memberLabels(ids []string) []label {
	short := make([]string, len(ids))
	for i, id := range ids {
		short[i] = uuid.ReplaceAllString(id, "$1")
	}
	if len(slices.Compact(slices.Sorted(slices.Values(short)))) < len(ids) {
		short = ids
	}
	const columns = 96 // ShortNames allows each name a quarter of this width
	names, labels := output.ShortNames(short, columns), make([]label, len(ids))
	for i, id := range ids {
		labels[i] = newLabel(output.Clean(id), names.Show(short[i]))
	}
	return labels
}
