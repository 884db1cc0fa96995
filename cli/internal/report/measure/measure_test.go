package measure

import (
	"reflect"
	"slices"
	"testing"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/internal/group/verdict"
	"github.com/assignkit/assignkit/simulation"
)

// Every metric has a column, and every column has a counterpart in JSON.
func TestMeasuresAreMetrics(t *testing.T) {
	// These metrics appear in a step's description or in the summary, not in a
	// metric column.
	elsewhere := []string{"Members", "Partitions", "RegretRatio"}
	fed := map[string]bool{"OPTIMUM": true} // a page computes it from the group
	cell := func(c *Column, s *simulation.Step) output.Cell {
		return c.Cell(Step{Step: s, Own: verdict.Of(&s.Metrics)})
	}
	changed := func(s simulation.Step) (some bool) {
		for i := range Columns {
			if cell(&Columns[i], &s) != cell(&Columns[i], &simulation.Step{}) {
				fed[Columns[i].Title], some = true, true
			}
		}
		return some
	}
	changed(simulation.Step{Rounds: 7})
	var s simulation.Step
	v := reflect.ValueOf(&s.Metrics).Elem()
	for i := range v.NumField() {
		s = simulation.Step{}
		switch f := v.Field(i); f.Kind() {
		case reflect.Bool:
			f.SetBool(true)
		case reflect.Int:
			f.SetInt(7)
		case reflect.Struct:
			s.Metrics.Policy.Violations, s.Metrics.Policy.Split = 7, 7
		default:
			f.SetFloat(7)
		}
		if name := v.Type().Field(i).Name; changed(s) == slices.Contains(elsewhere, name) {
			t.Errorf("%s is in no column, or in one and excepted; want one or the other", name)
		}
	}
	for i := range Columns {
		if !fed[Columns[i].Title] {
			t.Errorf("%s shows what JSON lacks, want a metric", Columns[i].Title)
		}
	}
}
