package page

import (
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
)

func TestOnlyFiguresAreTypeset(t *testing.T) {
	tests := []struct {
		name string
		cell output.Cell
		want cellView
	}{
		{name: "name like a number", cell: output.Cell{Text: "12345"}, want: cellView{Text: "12345"}},
		{name: "name like a placeholder", cell: output.Cell{Text: "-"}, want: cellView{Text: "-"}},
		{name: "name like a bound", cell: output.Cell{Text: "<=1"}, want: cellView{Text: "<=1"}},
		{name: "count", cell: output.Faults(12345), want: cellView{Text: "12\u202f345", Class: "bad"}},
		{name: "unknown", cell: output.Unknown(), want: cellView{Text: "–"}},
		{
			name: "bound", cell: output.Figure(1.5).AtMost().In(output.Changed),
			want: cellView{Text: "≤1.5", Exact: "1.5"},
		},
		{name: "unit", cell: output.Formatted("31 ms", 0.031), want: cellView{Text: "31 ms", Exact: "0.031"}},
	}
	for _, test := range tests {
		if got := viewCell(test.cell); got != test.want {
			t.Errorf("%s: viewCell() = %+v, want %+v", test.name, got, test.want)
		}
	}
}

func TestTitlesKeepTheCaseOfSpecs(t *testing.T) {
	for want, column := range map[string]output.Column{
		"Topic skew":          {Title: "TOPIC SKEW"},
		"Worst skew":          {Above: "WORST", Title: "SKEW"},
		"rules:A.YAML":        {Title: "rules:A.YAML"},
		"rules:A.YAML: after": {Group: "rules:A.YAML", Title: "AFTER"},
	} {
		if got := columnTitle(column); got != want {
			t.Errorf("columnTitle(%+v) = %q, want %q", column, got, want)
		}
	}
}
