package output

import "testing"

func TestLegend(t *testing.T) {
	legend := Legend{"MAX": "extremes", "MIN": "extremes", "SKEW": "MAX minus MIN", "HIDDEN": "not shown"}
	g := &Grid{Columns: []Column{{Title: "NAME"}, {Title: "MAX"}, {Title: "SKEW"}, {Title: "MIN"}}, Legend: legend}
	const lines = "\nMAX, MIN: extremes\nSKEW: MAX minus MIN\n"
	if got, want := string(g.Append(nil, Terminal{})), "NAME  MAX  SKEW  MIN\n"+lines; got != want {
		t.Errorf("one table: got %q, want %q", got, want)
	}
	if got := string(legend.Append(nil, Terminal{}, g, g)); got != lines {
		t.Errorf("two tables: got %q, want %q", got, lines)
	}
	if got := legend.Append(nil, Terminal{}, &Grid{Columns: g.Columns[:1]}); len(got) > 0 {
		t.Errorf("no column to explain: got %q", got)
	}
}
